// SPDX-License-Identifier: MPL-2.0
// overload: the rule that a cluster keeps working while it gets more writes than its disks take.
//
// Useful work must stay near the capacity, and the excess must be refused and absent from the log.
// A lease and the leader must survive, and latency must be normal soon after the load. The rule
// needs a known capacity, so it runs on a cluster of its own, which has no other faults.
// Owns: that cluster and its clients. Must not know: how the nodes pace writes.
#pragma once

#include "sim/cluster.hpp"

namespace raftbus::sim {

// The seed determines the capacity, the load and the timeouts. Returns what made no progress.
// With `refine`, the actors are also replayed.
Broken check_progress_under_overload(std::uint64_t seed, bool refine);

}  // namespace raftbus::sim
