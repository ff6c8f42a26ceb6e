// SPDX-License-Identifier: MPL-2.0
// recordings: gets the recordings of nodes, from a file or from the nodes, and says how a replay of
// one has ended. All errors are a Failure.
#pragma once

#include "cli/verb.hpp"
#include "node/recording/replay.hpp"
#include "node/trace_file.hpp"

namespace raftbus::cli {

struct Recordings : std::map<node::Whose, node::Recording> {
    bool whole = true;  // false: something is missing, and a note has said what
};

// Those of --node, or all; there is at least one.
Recordings recordings_in(const Session& session, const std::string& path);
// The same of the running nodes. Notes those that give none; there may be none at all.
Recordings recordings_of_nodes(const Session& session);

// "14:02:11.048123 n2.replicator turn=812 <- n1.replicator Heartbeat term=7 …"
std::string turn_line(NodeId node, const recording::Played& replay);
// Says what went wrong, in which turn, and how to look at it. `path` is what the command
// needs to find the recording; empty without a file.
Failure replay_failure(node::Whose whose, const node::Recording& recording,
                       const recording::Played& replay, const recording::ReplayFault& fault,
                       const std::string& path);

// "n2" for election and replicator, else "n2.gateway".
std::string whose_text(node::Whose whose);
// The part that --actor belongs to; without one, election and replicator.
recording::Part part_wanted(const Options& options);
// All members of the replayed actors by their names; only of `actor`, unless that is empty.
Value replayed_state(const recording::Replay& replay, std::string_view actor);

// `raftbus trace check [FILE]`.
void trace_check(Session& session);

}  // namespace raftbus::cli
