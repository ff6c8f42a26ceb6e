// SPDX-License-Identifier: MPL-2.0
// full_disks: the rule that a quorum on full disks still commits reads, deletions and renewals,
// through any number of elections and restarts.
//
// Progress can be demanded only while nothing else is broken, so the rule has a phase of its own at
// the end of a run. The disks fill up, one node may need a snapshot for which it has no room, and
// writes keep arriving. Owns: that phase. Must not know: clients, and how the nodes find room.
#pragma once

#include "sim/cluster.hpp"
#include "sim/faults/plan.hpp"

namespace raftbus::sim {

// True for some of the plans that have full disks.
bool ends_on_full_disks(const Plan& plan);

// Runs a healthy cluster on full disks, and leaves them full. Returns what made no progress.
Broken check_progress_on_full_disks(Cluster& cluster, std::uint64_t seed);

}  // namespace raftbus::sim
