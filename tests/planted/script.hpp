// SPDX-License-Identifier: MPL-2.0
// script: a cluster whose messages are delivered by hand, for bugs that need one order of events
// among very many.
//
// Owns: which pipes are held. Must not know: bugs.
#pragma once

#include <set>

#include "sim/cluster.hpp"
#include "sim/faults/plan.hpp"

namespace raftbus::planted {

class Script {
public:
    // All nodes have started. Time passes only when it is told to. Of `run` it takes the tamper and
    // the checks. Data directories have ids if its faults include lost disks.
    Script(std::size_t nodes, const sim::RunOptions& run);

    // Messages in this pipe are not delivered from now on.
    void hold(Address from, Address to) { held_.insert({from, to}); }
    // The same for all that the node's replicator sends to these nodes' replicators.
    void hold_entries(std::uint32_t from, std::initializer_list<std::uint32_t> to);
    // The pipe is no longer held.
    void release(Address from, Address to) { held_.erase({from, to}); }
    // Delivers all messages that are not held, until none is left.
    void settle();
    // Delivers the oldest message of a pipe, held or not.
    void deliver(Address from, Address to);
    // No leader has been heard for a while, and the node's election timeout fires.
    void time_out(std::uint32_t node);
    // The node leads, and begins a round of heartbeats.
    void beat(std::uint32_t node);

    sim::Cluster& cluster() { return cluster_; }

private:
    sim::Cluster cluster_;
    std::set<std::pair<Address, Address>> held_;
};

inline Address election(std::uint32_t node) {
    return {NodeId(node), ActorName::election};
}
inline Address replicator(std::uint32_t node) {
    return {NodeId(node), ActorName::replicator};
}
inline Address storage(std::uint32_t node) {
    return {NodeId(node), ActorName::storage};
}

}  // namespace raftbus::planted
