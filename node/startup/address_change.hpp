// SPDX-License-Identifier: MPL-2.0
// address_change: notices that a node starts at other addresses than before.
#pragma once

#include "node/startup/node_data.hpp"

namespace raftbus::node {

// Returns where this node is reached, from the command line now and at the last start.
OwnAddress own_address(const NodeData& data, const NodeSettings& settings, spdlog::logger& log);

// Call it once the ports are bound, so that a start that fails changes nothing.
void remember_address(const NodeData& data, const NodeSettings& settings);

}  // namespace raftbus::node
