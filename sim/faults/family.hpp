// SPDX-License-Identifier: MPL-2.0
// family: the base of the classes that inject faults, and the state that they share.
//
// Owns: the choice of victims, and actions that are delayed until a fault ends. Must not know: any
// particular fault, rules, clients.
#pragma once

#include <functional>
#include <set>
#include <vector>

#include "sim/cluster.hpp"
#include "sim/faults/plan.hpp"

namespace raftbus::sim {

// The facts that several families of faults must respect, so that the cluster can still recover.
struct FaultState {
    // Returns true once every node knows that all members are bound to their data directories.
    // Before that, a cluster mistakes the loss of a directory for a first start.
    bool all_are_bound(const Cluster& cluster);

    std::set<NodeId> lost;  // These nodes have damaged or replaced disks, and cannot come back.
    // A demotion binds a member to the directory with which it next answers. These members may
    // have been demoted without a rebuild, so they must never run with an old directory.
    std::set<NodeId> unbound;
    NodeId rebuilding;    // This node stays down until its data is removed. 0 means none.
    bool bound = false;   // The result of all_are_bound(), which never becomes false again.
    bool healed = false;  // The time for faults is over.
};

class FaultFamily {
public:
    // All arguments outlive the family.
    FaultFamily(Cluster& cluster, const Plan& plan, FaultState& state)
        : cluster_(cluster), plan_(plan), state_(state) {}

protected:
    using Nodes = std::vector<std::uint32_t>;

    // Runs `action` after `wait`, unless the faults have been healed by then.
    void after(Duration wait, std::function<void()> action);
    // Describes the event to the observer of the run.
    void report(const FaultEvent& event, const std::string& what) const;
    static std::string names(const Nodes& nodes);        // "n1,n3"
    static std::string length(const FaultEvent& event);  // "for 250 ms"

    // Draws one node, with a bias towards the leader.
    std::uint32_t victim(Random& random) const;
    // Returns all nodes but `except` in random order.
    Nodes shuffled(Random& random, std::uint32_t except = 0) const;
    // Draws how long a node that the event has stopped stays down.
    static Duration downtime(const FaultEvent& event, Random& random) {
        return Duration(random.below(event.lasts.count()) + 1'000);
    }

    void kill_if_alive(std::uint32_t node);
    // Starts the node after `wait`, unless it is alive or is being rebuilt then.
    void restart_later(std::uint32_t node, Duration wait);
    // Isolates the node from all others within 2 ms, for `time`.
    void isolate_soon(std::uint32_t node, Duration time, Random& random);
    // Proposes at least `bytes` of commands that change nothing, and that a nearly full log takes.
    void append_filler(NodeId leader, std::uint64_t bytes);

    Cluster& cluster_;
    const Plan& plan_;
    FaultState& state_;
};

}  // namespace raftbus::sim
