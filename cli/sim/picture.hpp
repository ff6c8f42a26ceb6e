// SPDX-License-Identifier: MPL-2.0
// picture: a simulated cluster at one moment, as a table with one row per node.
#pragma once

#include "base/program/output.hpp"
#include "sim/cluster.hpp"

namespace raftbus::cli {

// Columns: node, role, term, log (index/term), durable, commit, applied, cut off from. For a node
// that is down, only the last one is set. An arrow marks a link that is cut in one direction.
Records picture_of(const sim::Cluster& cluster, bool unicode);

}  // namespace raftbus::cli
