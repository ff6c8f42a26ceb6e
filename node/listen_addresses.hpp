// SPDX-License-Identifier: MPL-2.0
// listen_addresses: checks the addresses of all ports before the node opens its data directory.
#pragma once

#include <spdlog/logger.h>

#include "node/config/options.hpp"
#include "node/port.hpp"

namespace raftbus::node {

// Returns the addresses on which the bus of `raftbus node` listens.
std::vector<ListenAddress> bus_addresses(const NodeSettings& settings);

// Under a service manager, blocks until all ports are free and this machine has their addresses.
// The manager's start timeout bounds the wait. Returns at once without a service manager, so that
// the bind fails and a script receives the exit code.
void await_listen_addresses(const std::vector<ListenAddress>& addresses, spdlog::logger& log);

// Warns if the host name of the port keeps other machines out. The bus warns about its own ports.
void warn_of_listen_names(const Port& port, spdlog::logger& log);

}  // namespace raftbus::node
