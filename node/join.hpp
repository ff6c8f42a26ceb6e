// SPDX-License-Identifier: MPL-2.0
// join: how a node becomes a member of a cluster that runs (actors/replication.md,
// "Membership").
//
// Owns: the requests to the cluster, their order, and what the data directory says meanwhile. Must
// not know: how a member is added.
#pragma once

#include <spdlog/logger.h>

#include <optional>

#include "node/config/options.hpp"
#include "storage/log/identity.hpp"

namespace raftbus::node {

// Throws the Failure for a data directory without free space, unless `saved` is true.
void expect_saved(bool saved, const std::string& directory);

// Adds this node to the cluster that `settings.join` belongs to, and returns its identity, which is
// durable by then. `begun` is what an earlier attempt left in the directory, if anything. Throws
// Failure.
//
// The identity is written before the node is added, marked as joining. So a node that finds its id
// among the members, but no identity on its disk, knows that the disk was lost. It must not come
// back under that id, because its votes and acknowledgements are gone.
Identity join_cluster(Disk& disk, const NodeSettings& settings,
                      const std::optional<Identity>& begun, spdlog::logger& log);

}  // namespace raftbus::node
