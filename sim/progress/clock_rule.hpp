// SPDX-License-Identifier: MPL-2.0
// clock_rule: a change of leader costs leases and times to live at most one second.
//
// The next leader may know no other time than that of the log, and the log's time never goes back
// (cluster_rules). So it is enough that, while something can expire, the log's time is never more
// than a second behind the clock of a leader that is able to write.
//
// Owns: for each node, since when it has led without a new entry. Must not know: faults.
#pragma once

#include <map>

#include "sim/invariants.hpp"
#include "sim/sim_node.hpp"

namespace raftbus::sim {

class ClockRule {
public:
    // After each step of the node's replicator. `now` is the node's own time.
    Broken on_step(const SimNode& node, Moment now);

private:
    struct Idle {
        EntryId last;  // of the leader's log
        Moment since;
        Moment stepped;
    };
    std::map<NodeId, Idle> idle_;
};

}  // namespace raftbus::sim
