// SPDX-License-Identifier: MPL-2.0
// nemesis: starts the fault events of a plan at their times, and heals all faults in the end.
//
// Owns: the families of faults, and the order in which they heal. Must not know: rules, clients.
#pragma once

#include "sim/faults/families.hpp"

namespace raftbus::sim {

class Nemesis {
public:
    // Both arguments outlive the nemesis. The times of the events count from now on.
    Nemesis(Cluster& cluster, const Plan& plan);

    // Heals links, disks and clocks, and restarts the nodes that are down. No event follows.
    void heal();
    // Returns true if the node's disk was damaged or replaced, so that it need not come back.
    bool is_lost(NodeId node) const { return state_.lost.contains(node); }
    // Returns true if the node is down for a rebuild, after which it starts by itself.
    bool rebuilds(NodeId node) const { return state_.rebuilding == node; }

private:
    void start(const FaultEvent& event);
    void revive();

    Cluster& cluster_;
    FaultState state_;
    const FaultFamily base_;  // Each family begins as a copy of this.
    LinkFaults links_{base_};
    ProcessFaults processes_{base_};
    DiskFaults disks_{base_};
    DirectoryFaults directories_{base_};
    MemberFaults members_{base_, directories_};
    AddressFaults addresses_{base_};
    RepairFaults repairs_{base_, directories_};
    SurvivorFault survivor_{base_, directories_};
};

}  // namespace raftbus::sim
