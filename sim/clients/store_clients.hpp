// SPDX-License-Identifier: MPL-2.0
// store_clients: clients that use ranges, counters, conditions, quotas, leases and the past.
//
// In a quarter of the runs, they also use key versions, comparisons, nested transactions and
// COMPACT.
//
// Each has a prefix of its own, asks one thing at a time, and repeats it in its session until it is
// answered. So a StoreModel knows each answer. If the session is lost, it takes another prefix.
// Further reads overlap with its writes, and must be true at the revisions that they report.
//
// Owns: their requests, and the judgement of each answer. Must not know: faults, Raft.
#pragma once

#include <deque>

#include "base/random.hpp"
#include "sim/clients/store_model.hpp"
#include "sim/cluster.hpp"

namespace raftbus::sim {

class StoreClients {
public:
    // `fastest_clock`: of all nodes, in a million true microseconds.
    StoreClients(Cluster& cluster, std::uint64_t seed, std::int64_t fastest_clock,
                 const CommandLimits& limits)
        : cluster_(cluster),
          random_(seed),
          fastest_clock_(fastest_clock),
          limits_(limits),
          versioned_(seed % 4 == 0) {}

    static constexpr std::string_view kPrefix = "store/";  // of their keys and routes
    static bool own(std::string_view key_or_route) { return key_or_route.starts_with(kPrefix); }

    void start();
    void stop() { stopped_ = true; }
    bool idle() const;
    // True if the clients turn key versions on.
    bool versioned() const { return versioned_; }
    // A reply, or a message of a watch. Throws RuleBroken.
    void on_reply(const Value& reply);

private:
    struct Lease {
        std::uint64_t id = 0, ttl_ms = 0;
        Moment renewed;  // when the last renewal that was acknowledged was first sent
        std::uint64_t keys = 0;
        bool gone = false;  // as the client was told
    };
    struct Read {
        Value request, reply;
    };
    // What one client knows, for as long as its session lives.
    struct Area {
        std::string prefix;
        StoreModel model;
        std::uint64_t session = 0, seq = 0;
        Lease lease = {};
        Value request = {};  // under way; empty: none
        Moment asked = {};
        std::uint64_t attempt = 0;  // the id that is awaited
        NodeId node = {};
        LogIndex incarnation = {};     // The incarnation in which the area began.
        std::vector<Read> reads = {};  // These reads have overlapped with a write.
    };
    // A read that was sent during the write with that `seq`.
    struct Overlap {
        Area* area;
        std::uint64_t seq;
        Value request;
        int reads_left;
    };
    struct Watching {
        const Area* area;
        std::size_t first;  // the event that it begins with
        std::vector<Value> told = {};
        std::size_t judged = 0;
    };

    void begin_area();
    void later(Area& area);
    void ask(Area& area);
    void send(Area& area);
    void receive(Area& area, const Value& reply);
    void read_during_write(Area& area, int reads_left);
    void receive_overlap(const Overlap& overlap, const Value& reply);
    void judge_overlaps(Area& area) const;
    void watch(const Area& area);
    void judge_watch(Watching& watching);

    Value::Map draw_request(Area& area);
    Value::Map draw_step(const Area& area, bool alone);
    Value::Map draw_transaction(const Area& area);
    Value draw_comparison(const Area& area, bool on_range);
    Value draw_nested(const Area& area);
    Value::Map draw_read(const Area& area, bool overlaps = false);
    Value::Map draw_on_lease(const Area& area);
    std::string some_key(const Area& area);
    Value::List some_keys(const Area& area);
    std::string some_prefix(const Area& area);
    std::uint64_t some_revision(const Area& area);
    // Each returns whether the reply is right.
    bool judge(Area& area, const Value& reply);
    static bool judge_read(const Area& area, const Value& request, const Value& reply);
    static bool judge_history(const Area& area, const Value& request, const Value& reply);
    static bool judge_quotas(const Area& area, const Value& reply);
    bool judge_lease_report(const Lease& lease, const Value& reply) const;
    bool may_have_expired(const Lease& lease) const;
    bool judge_lease(Area& area, const Value& reply) const;
    bool judge_counter(const Value& reply);

    Cluster& cluster_;
    Random random_;
    const std::int64_t fastest_clock_;
    const CommandLimits limits_;
    const bool versioned_;  // The clients turn key versions on, and use what they make possible.
    std::deque<Area> areas_;
    std::map<std::uint64_t, Area*> attempts_;    // by id
    std::map<std::uint64_t, Watching> watches_;  // by id
    std::map<std::uint64_t, Overlap> overlaps_;  // by id
    std::uint64_t last_id_ = 0;
    std::uint64_t modern_ = 0;  // a revision at which the cluster spoke the newest version; 0: none
    std::map<std::uint64_t, std::uint64_t> counted_;  // the counter that all share, by revision
    std::uint64_t increments_ = 0;                    // that were asked for
    std::uint64_t named_ = 0;  // keys with `sequence`: those of one transaction have to differ
    bool stopped_ = false;
};

}  // namespace raftbus::sim
