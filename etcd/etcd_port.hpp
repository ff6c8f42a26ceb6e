// SPDX-License-Identifier: MPL-2.0
// etcd_port: etcd's API as a port of a node.
//
// Owns: the port's share of the node's memory and open files.
#pragma once

#include "node/config/options.hpp"
#include "node/port.hpp"

namespace raftbus::etcd {

struct ServerOptions;

// Returns the port of `raftbus node --etcd`. `settings` are those of `options`.
std::unique_ptr<node::Port> make_port(const node::NodeSettings& settings, const Options& options);

// Returns the port of `raftbus etcd`. The function completes `server` with the node's settings.
std::unique_ptr<node::Port> make_port(const node::NodeSettings& settings, ServerOptions server);

}  // namespace raftbus::etcd
