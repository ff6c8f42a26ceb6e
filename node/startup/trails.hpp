// SPDX-License-Identifier: MPL-2.0
// trails: opens the audit and the archive of a node, and completes them at its stop.
#pragma once

#include "node/startup/node_data.hpp"

namespace raftbus::node {

// Returns nullopt if the options name no directory. Throws Failure{refused}.
std::optional<AuditFiles> open_trail(const AuditOptions& options, const NodeData& data,
                                     spdlog::logger& log);

// Call it at an orderly stop, after the node's threads have ended and before its actors are gone.
void finish_trails(NodeData& data, spdlog::logger& log);

}  // namespace raftbus::node
