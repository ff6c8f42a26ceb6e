// SPDX-License-Identifier: MPL-2.0
// listen_addresses: checks the addresses of all ports before the node opens its data directory.
#pragma once

#include <spdlog/logger.h>

#include "node/options.hpp"

namespace raftbus::cli {

// Under a service manager, blocks until all ports are free and this machine has their addresses.
// The manager's start timeout bounds the wait. Returns at once without a service manager, so that
// the bind fails and a script receives the exit code.
void await_listen_addresses(const NodeSettings& settings, spdlog::logger& log);

// Warns if the host name of an HTTP or etcd port keeps other machines out. The bus warns about its
// own ports.
void warn_of_listen_names(const NodeSettings& settings, spdlog::logger& log);

}  // namespace raftbus::cli
