// SPDX-License-Identifier: MPL-2.0
// etcd_client: a client of etcd's API, whose every answer is compared with an EtcdModel.
//
// It makes one call at a time, on keys of its own. After a write of unknown outcome, it takes
// another prefix. A refused write must leave no trace, which its later reads and watches check.
// Further reads overlap with its writes, and must be true at the revisions in their headers.
#pragma once

#include <deque>

#include "base/random.hpp"
#include "sim/clients/etcd_model.hpp"
#include "sim/clients/etcd_ports.hpp"

namespace raftbus::sim {

class EtcdClient {
public:
    // `fastest_clock` is the rate of the fastest node's clock, in a million true microseconds.
    EtcdClient(Cluster& cluster, std::uint64_t seed, std::int64_t fastest_clock)
        : ports(cluster), cluster_(cluster), random_(seed), fastest_clock_(fastest_clock) {}

    EtcdPorts ports;

    // Key versions must be turned on by another client. A wrong answer throws RuleBroken.
    void start() { begin_area(); }
    void stop() { stopped_ = true; }

private:
    struct Watch {
        std::int64_t from = 0;
        std::vector<etcd::Event> events = {};
        // Each entry is a progress report: its revision, and the number of events before it.
        std::vector<std::pair<std::int64_t, std::size_t>> progress = {};
    };
    struct Read {
        etcd::RangeRequest request;  // Its revision is that of the response's header.
        etcd::RangeResponse response;
    };
    struct Area {
        std::string prefix;
        LogIndex incarnation;  // The area is abandoned when another incarnation begins.
        EtcdModel model = {};
        std::deque<Watch> watches = {};
        std::vector<Read> reads = {};  // These reads are newer than the model.
        std::int64_t compacted = 0;    // The revision of the client's last acknowledged Compact.
        std::int64_t lease = 0;        // The id that the client chooses.
        std::optional<Moment> granted = {};  // When the last successful grant was requested.
    };

    void begin_area();
    void next_call();
    // Calls `judge` with a successful response. `writes` means that the call may change the area.
    template <class Response, class Request>
    void call(std::string_view path, const Request& request, bool writes,
              std::function<void(const Response&)> judge);
    void end_call(bool in_doubt);
    void begin_watch(etcd::WatchCreateRequest create,
                     std::function<void(const etcd::WatchResponse&)> judge);

    void put();
    void erase();
    void update();
    void range();
    void read_during_write(NodeId node, int reads_left);
    static void judge_reads(Area& area);
    void compact();
    void grant();
    void read_lease();
    void put_leased();
    void watch_area();
    void watch_leased();
    void judge_watches(const Area& area) const;

    Area& area() { return areas_.back(); }
    bool is_current(const Area& area) const;
    // Returns true if the area's lease was granted too recently to have expired.
    bool must_have_lease();
    std::string some_key();
    std::int64_t some_revision();
    etcd::RangeRequest some_range();

    Cluster& cluster_;
    Random random_;
    const std::int64_t fastest_clock_;
    std::deque<Area> areas_;
    std::uint64_t turn_ = 0;  // It increases when a call ends, so that late events are ignored.
    bool stopped_ = false;
};

}  // namespace raftbus::sim
