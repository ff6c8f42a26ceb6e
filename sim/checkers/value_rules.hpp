// SPDX-License-Identifier: MPL-2.0
// value_rules: what has to hold for large values.
//
// Must not know: how values are collected.
#pragma once

#include "sim/cluster.hpp"
#include "sim/invariants.hpp"

namespace raftbus::sim {

// A node finds no value damaged, and misses no file, unless a bit of a disk has changed. It would
// get another state, and clients would never know.
Broken check_damage(Cluster& cluster, const SimNode& node);
// The files that the last flush names are on the disk, so the node could start from it.
Broken check_files(SimNode& node);

// ---- when the faults are over, and the logs are equal

// No member keeps value files of more than one and a half times what is live, except for snapshots.
bool garbage_is_collected(Cluster& cluster);
// Members that have applied the same read the same from all their keys, wherever the values are;
// and they count no more bytes as live than their large values have.
Broken check_values(Cluster& cluster);

}  // namespace raftbus::sim
