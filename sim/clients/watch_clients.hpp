// SPDX-License-Identifier: MPL-2.0
// watch_clients: clients that watch keys, each moving to another node now and then, as
// docs/reference/protocol.md says, and what they were told.
//
// Owns: these clients, and the judgement of what they were told: exactly the committed changes, in
// order, none missed and none twice. Must not know: faults, Raft.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "sim/clients/client_frames.hpp"
#include "sim/cluster.hpp"

namespace raftbus::sim {

class WatchClients {
public:
    // `proxies`: some of them are behind proxies that drop what they have no room for.
    WatchClients(Cluster& cluster, std::size_t count, std::uint64_t seed,
                 const std::vector<std::string>& keys, bool proxies);

    void start();
    // From now on no client goes back to an earlier revision, or to a node that was removed.
    void calm_down() { calm_ = true; }
    // The route is one of theirs.
    static bool own(const SharedBytes& route) { return route.view().starts_with("watcher-"); }
    void on_reply(const ClientFrame& frame);
    ClientEvents::Heard on_stream(const StreamFrame& frame);

    // All of them were told everything up to `index`.
    bool all_told(LogIndex index) const;
    // Grows as long as some of them are told of further revisions, once they are calm.
    std::uint64_t progress() const;
    // What is wrong with what they were told.
    std::optional<std::string> judge(const std::vector<Committed>& committed) const;
    std::size_t told() const;

private:
    struct Told {
        std::string event, key, value;
        std::uint64_t revision = 0;
        bool operator==(const Told&) const = default;
    };
    struct One {
        explicit One(std::uint64_t seed) : random(seed) {}
        Random random;
        std::string key;  // or prefix
        bool prefix = false;
        std::uint64_t full = 20;    // one message in this many is not taken at once
        std::uint64_t next = 0;     // revision to continue from; 0: none yet
        std::uint64_t begin = 0;    // of what has to be known
        std::uint64_t partial = 0;  // changes of revision `next` that are known
        bool names_part = false;    // and has the node leave them out; else it skips them itself
        std::uint64_t to_skip = 0;
        std::uint64_t incarnation = 0;  // that `next` is of
        bool names_incarnation = false;
        bool patient = false;       // it leaves a node only when that ends the watch, or is silent
        std::uint32_t dropped = 0;  // of a million replies, by a proxy
        bool begun = false;         // the first reply of this connection came
        std::uint64_t seq = 0;      // of the last one
        std::uint64_t parts = 0;    // of revision `revision`, told by this connection or left out
        std::uint64_t revision = 0;
        std::uint64_t attempt = 0;  // the connection; 0: none
        std::uint64_t attempts = 0;
        Moment heard;
        std::vector<Told> seen;  // since the last gap
    };
    static std::string to_text(const Told& told);

    void tick(std::size_t number);
    void connect(std::size_t number);
    void forget_some(One& one) const;
    void take(One& one, const Value& reply);
    bool follows(One& one, const Value& reply) const;
    static void check_part(One& one, const Value& reply);
    void on_end(One& one, const Value& reply);
    void check_incarnation(const One& one, const Value& reply) const;

    Cluster& cluster_;
    std::vector<One> all_;
    bool calm_ = false;
};

}  // namespace raftbus::sim
