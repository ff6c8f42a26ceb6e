// SPDX-License-Identifier: MPL-2.0
// discovery: how a new node finds its cluster in DNS (node/README.md).
//
// The founding members follow from --initial-nodes alone, never from the records that happen to
// exist, so nodes that see different records cannot form different clusters.
#pragma once

#include <spdlog/logger.h>

#include <functional>

#include "node/config/options.hpp"

namespace raftbus::node {

// Returns node 1 for "raftbus-0.example.org", and 0 if the first label does not end in a number.
NodeId node_of_host(std::string_view host);

// Waits for the SRV records, and calls `first_start` with settings that have --peers or --join
// instead of --discover. If that function throws a transient Failure, it is called again with the
// next node to join through. A signal ends the wait with a Failure.
void with_discovered_peers(const NodeSettings& settings, spdlog::logger& log,
                           const std::function<void(const NodeSettings&)>& first_start);

}  // namespace raftbus::node
