// SPDX-License-Identifier: MPL-2.0
// node_rules: the rules on time, resources and revisions that are checked after a node's step.
//
// Owns: since when each leader has been idle, the size of the committed log, and the revision at
// each index. Must not know: faults, clients.
#pragma once

#include <map>
#include <tuple>

#include "sim/checkers/cluster_rules.hpp"
#include "sim/sim_node.hpp"

namespace raftbus::sim {

// No turn of the state machine holds up the node's main thread: long work continues in later turns.
Broken check_turn(const SimNode& node);
// While a leader's lease holds, no node leads a newer term, and no majority of voters would elect
// one. Node n has index n - 1.
Broken check_leases(const std::vector<std::unique_ptr<SimNode>>& nodes);

class NodeRules {
public:
    // While something can expire, the log's time is at most a second behind the clock of a leader
    // that can write. The next leader may know no other time, so a change of leader prolongs leases
    // by at most a second. Call this after each step of the replicator, with the node's own time.
    Broken check_clock(const SimNode& node, Moment now);
    // The memory of a state is proportional to the log that made it. The history is left out,
    // because it keeps whole values within a limit of its own.
    Broken check_memory(const SimNode& node, const std::vector<Committed>& log);
    // The store's revision is the same on all nodes, and lies between the compaction floor and the
    // applied index. No key has changed after it, and every node can read at it and watch from the
    // next one.
    Broken check_last_change(const SimNode& node);

private:
    struct Idle {
        EntryId last;  // of the leader's log
        Moment since;
        Moment stepped;
    };
    std::map<NodeId, Idle> idle_;
    // The revision, the count and the first quiet revision, by applied index and digest.
    std::map<std::pair<LogIndex, std::uint64_t>, std::tuple<StoreRevision, std::uint64_t, LogIndex>>
        last_changes_;
    std::size_t counted_ = 0;  // The number of committed batches that log_bytes_ includes.
    std::uint64_t log_bytes_ = 0;
};

}  // namespace raftbus::sim
