// SPDX-License-Identifier: MPL-2.0
// actor_options: derives the options of the actors and of the bus from a node's settings and data.
#pragma once

#include "node/port.hpp"
#include "node/startup/node_data.hpp"

namespace raftbus::node {

RaftOptions raft_options_for(const NodeSettings& settings, const NodeData& data);
recording::MachineOptions machine_options_for(const NodeSettings& settings, const NodeData& data);
GatewayOptions gateway_options_for(const NodeSettings& settings, const NodeData& data,
                                   const Ports& ports, const NodeConfig& bus);

// Also warns of ports that offer more or less than the operator may expect.
NodeConfig bus_config_for(const NodeSettings& settings, const NodeData& data, const Ports& ports,
                          const NodeHooks& hooks, std::shared_ptr<spdlog::logger> log);

}  // namespace raftbus::node
