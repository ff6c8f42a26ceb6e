// SPDX-License-Identifier: MPL-2.0
// lock_clients: clients that take locks, keep them, give them back, and wait for each other, as
// docs/clients/coordination.md says.
//
// Owns: these clients, and what locks promise: one holder at a time, tokens that grow with each
// holder, and an answer for all that wait. Must not know: faults, Raft.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "sim/clients/client_frames.hpp"
#include "sim/cluster.hpp"

namespace raftbus::sim {

struct LockOptions {
    std::size_t clients = 0;
    std::uint64_t seed = 1;
    Duration way_max{2'000};                 // between a client and a node
    std::uint32_t lost = 0;                  // requests and replies in a million
    std::int64_t fastest_clock = 1'000'000;  // of all nodes, in a million true microseconds
};

class LockClients {
public:
    // The cluster outlives them.
    LockClients(Cluster& cluster, const LockOptions& options);

    void start();
    // From now on no client wants another lock. Those that wait for one get it first.
    void calm_down() { calm_ = true; }
    // No client holds a lock or wants one.
    bool idle() const;
    // The route is one of theirs.
    static bool own(const SharedBytes& route) { return route.view().starts_with("locker-"); }
    void on_reply(const ClientFrame& frame);
    ClientEvents::Heard on_stream(const StreamFrame& frame);

    std::size_t taken() const { return tokens_.size(); }

private:
    enum class Does : std::uint8_t { nothing, takes, waits, holds, gives_back };
    struct One {
        explicit One(std::uint64_t seed) : random(seed) {}
        Random random;
        Does does = Does::nothing;
        std::string key;
        std::string holder;  // the key's value: no two are equal
        std::uint64_t ttl_ms = 0;
        std::uint64_t newest = 0;   // the greatest token that was known when the lock was asked for
        std::uint64_t held_at = 0;  // while it waits: the revision of the holder's last renewal
        std::uint64_t attempt = 0;  // of its newest request or watch
        Moment sent;
        Moment heard;          // of a watch
        Moment certain_until;  // it certainly holds the lock
        Moment wants_until;
        bool again = false;  // it still wants the lock, after it has given back what it may have
    };

    void next(std::size_t number);
    // Runs `action` after `wait`, unless the client has begun another attempt by then.
    void during_attempt(std::size_t number, Duration wait, std::function<void()> action);
    void later(std::size_t number, Duration wait);
    void want_some(std::size_t number);
    void take(std::size_t number);
    void wait(std::size_t number);
    void keep(std::size_t number);
    void give_back(std::size_t number, bool again);
    void send(std::size_t number, const Ask& ask, Duration timeout, std::uint64_t ttl_ms = 0);
    void receive(std::size_t number, const Value& reply);
    void taken(std::size_t number, const Value& reply);
    void renewed(std::size_t number, const Value& reply);
    void told(std::size_t number, const Value& reply);
    void check_alone(const One& one) const;
    // How long the cluster certainly keeps a key with that time to live.
    Duration certain(std::uint64_t ttl_ms) const {
        return Duration(static_cast<std::int64_t>(ttl_ms) * 1'000 * 1'000'000 /
                        options_.fastest_clock);
    }

    Cluster& cluster_;
    const LockOptions options_;
    std::vector<One> all_;
    std::set<std::uint64_t> tokens_;
    std::map<std::string, std::uint64_t> newest_;  // by lock: its greatest token
    std::map<std::string, std::uint64_t> freed_;   // by lock: when it was last given back
    std::uint64_t holders_ = 0;
    bool calm_ = false;
};

}  // namespace raftbus::sim
