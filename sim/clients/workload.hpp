// SPDX-License-Identifier: MPL-2.0
// workload: clients that read and write, each one request at a time, and what they were told.
//
// Owns: the clients, the history of their operations. Must not know: faults, Raft. Sends nodes only
// frames, as programs do.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "sim/clients/client_frames.hpp"
#include "sim/clients/etcd_client.hpp"
#include "sim/clients/etcd_locker.hpp"
#include "sim/clients/invitations.hpp"
#include "sim/clients/key_clients.hpp"
#include "sim/clients/limit_client.hpp"
#include "sim/clients/lock_clients.hpp"
#include "sim/clients/store_clients.hpp"
#include "sim/clients/timed_keys.hpp"
#include "sim/clients/watch_clients.hpp"
#include "sim/cluster.hpp"
#include "sim/machine/machine_clients.hpp"

namespace raftbus::sim {

struct WorkloadOptions {
    std::size_t clients = 4;
    std::uint64_t seed = 1;
    std::size_t keys = 6;
    Duration think_max{400'000};    // between an answer and the next request
    Duration timeout_min{300'000};  // of a request; drawn up to timeout_max
    Duration timeout_max{2'000'000};
    Duration way_max{2'000};           // between a client and a node
    std::size_t value_bytes_max = 64;  // mostly; one in 50 has up to value_bytes_large
    std::size_t value_bytes_large = 4096;
    std::uint32_t lost = 0;         // requests and replies in a million
    bool leases = false;            // lease reads may be asked for
    bool elections = false;         // clients ask for leaders now and then
    std::size_t with_sessions = 0;  // clients that repeat unanswered writes, in a session
    Duration session_life{};        // the least, while it is not used; 0: not known
    bool transactions = false;      // some sets are made as transactions
    bool times = false;             // clients set keys with times, and check whether they are there
    std::size_t watchers = 0;       // clients that watch, besides the others
    bool proxies = false;           // which drop some of the messages to these
    std::size_t lockers = 0;        // clients that take locks, besides the others
    bool named = false;             // there are clients with keys, too
    bool store = false;             // and clients that use ranges, leases and the past
    bool bulky = false;             // one of those sends requests of several KiB
    CommandLimits limits;           // that the nodes have
    std::int64_t fastest_clock = 1'000'000;  // of all nodes, in a million true microseconds
};

class Workload final : private ClientEvents {
public:
    // The cluster outlives the workload, and has no other listener.
    Workload(Cluster& cluster, const WorkloadOptions& options);
    ~Workload();

    void start();
    // No client begins another operation.
    void stop() {
        stopping_ = true;
        watchers_.calm_down();
        lockers_.calm_down();
        named_.stop();
        invitations_.stop();
        store_.stop();
        limits_.stop();
        etcd_.stop();
        if (machine_) machine_->stop();
        for (EtcdLocker& locker : etcd_lockers_) locker.stop();
    }
    // No operation is under way.
    bool idle() const;
    // Adds a client with one operation, which it tries at one node after the other until it is
    // answered. Returns the client's number in the history.
    std::uint32_t add(Ask ask, std::string key);

    // The revision of the last no-op of that client, or 0. The history has no no-ops.
    std::uint64_t no_op_revision(std::uint32_t client) const {
        return clients_.at(client - 1).no_op_revision;
    }

    // Every operation so far, with times since the run's beginning; those under way as unknown.
    History history() const;
    std::size_t answered() const { return answered_; }
    std::size_t refused() const { return refused_; }
    std::size_t unknown() const { return unknown_; }
    std::size_t repeated() const { return repeated_; }
    const std::vector<std::string>& keys() const { return keys_; }
    const TimedKeys& timed_keys() const { return timed_; }
    const WatchClients& watchers() const { return watchers_; }
    std::size_t machine_commands() const { return machine_ ? machine_->executed() : 0; }

private:
    struct UnderWay {
        std::uint64_t id;  // of the operation
        Ask ask;
        std::string key;
        Reading reading;
        Moment begin;
        Manner manner;
        bool timed = false;         // the key is one of timed_
        bool doubtful = false;      // an earlier attempt was not answered
        std::uint64_t attempt;      // the id that the node answers; of the first attempt, `id`
        std::uint64_t version = 0;  // of the timed key that it reads
        bool writes_timed() const { return timed && !std::holds_alternative<Get>(ask); }
    };
    struct Client {
        explicit Client(std::uint64_t seed) : random(seed) {}
        Random random;
        NodeId node;  // that it talks to
        std::optional<UnderWay> under_way;
        std::optional<std::pair<Ask, std::string>> insists;  // tries this until it is answered
        bool ends = false;                                   // after what it insists on
        std::map<std::string, Found> seen;                   // what it knows of each key
        bool repeats = false;                                // writes that are not answered
        std::uint64_t session = 0;                           // that it does so in; 0: none yet
        std::uint64_t last_seq = 0;
        std::uint64_t no_op_revision = 0;
        Moment session_used;      // at the earliest, by what was answered last
        LogIndex session_asked;   // what was committed when it was asked for,
        LogIndex session_opened;  // and when it was known to be there
    };

    void on_reply(const ClientFrame& frame) override;
    Heard on_stream(const StreamFrame& frame) override;
    void later(std::size_t client, Duration wait);
    void begin(std::size_t number);
    void send(std::size_t number);
    void receive(std::size_t number, const Value& reply);
    void check_session_gone(Client& client);
    void note_session_used(Client& client, const UnderWay& u, const Value& reply);
    void repeat(std::size_t number);
    void give_up(std::size_t number);
    void check_pair(const Value& reply);
    void choose_manner(std::size_t number, UnderWay& under_way);
    void choose_timed_write(std::size_t number, UnderWay& under_way, bool renewed);
    void record_timed(const UnderWay& operation, const Value& reply);
    std::pair<Ask, std::string> think_of(Client& client);
    Condition think_of_condition(Client& client, const std::string& key);
    std::string think_of_value(Client& client);
    void record(std::size_t client, const UnderWay& operation, const Value& reply);
    void record_as(std::size_t client, const UnderWay& operation, const std::string& key,
                   Request request, Outcome outcome);

    Cluster& cluster_;
    const WorkloadOptions options_;
    std::vector<std::string> keys_;
    std::vector<Client> clients_;
    History history_;
    TimedKeys timed_;
    WatchClients watchers_;
    LockClients lockers_;
    KeyClients named_{cluster_, ~options_.seed};
    InvitationClients invitations_{cluster_, options_.seed / 19};
    StoreClients store_{cluster_, options_.seed / 2, options_.fastest_clock, options_.limits};
    LimitClient limits_{cluster_, options_.seed / 5};
    EtcdClient etcd_{cluster_, options_.seed / 7, options_.fastest_clock};
    std::array<EtcdLocker, 2> etcd_lockers_{{{cluster_, etcd_.ports, options_.seed / 11},
                                             {cluster_, etcd_.ports, options_.seed / 13 + 1}}};
    std::optional<MachineClients> machine_;  // They exist if the nodes have a user's machine.
    bool stopping_ = false;
    std::uint64_t last_id_ = 0;
    std::size_t answered_ = 0;
    std::size_t refused_ = 0;
    std::size_t unknown_ = 0;
    std::size_t repeated_ = 0;
};

}  // namespace raftbus::sim
