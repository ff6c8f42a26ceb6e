// SPDX-License-Identifier: MPL-2.0
// forger: invalid messages in the name of a member.
//
// Owns: the set of such messages. Must not know: when they are sent, rules.
//
// Members trust each other: a false acknowledgement, or an entry of a term that its sender could
// lead, does harm in any Raft. Everything here can be recognized as invalid, so it must neither
// stop a node nor reach a log.
#pragma once

#include "base/random.hpp"
#include "sim/cluster.hpp"

namespace raftbus::sim {

// `liar`, which runs, sends one of them to some node.
void send_forged(Cluster& cluster, NodeId liar, Random& random);

}  // namespace raftbus::sim
