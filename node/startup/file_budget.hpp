// SPDX-License-Identifier: MPL-2.0
// file_budget: how a node shares the open files that its process may have.
#pragma once

#include <spdlog/logger.h>

#include "bus/open_files.hpp"
#include "node/config/options.hpp"

namespace raftbus::node {

// Returns how many tables of the state are kept open.
std::uint64_t tables_open_max(std::uint64_t files_max);
// Returns how many value files are kept open.
std::uint64_t value_files_open_max(std::uint64_t files_max);

// Limits the connections to the trace port, and those to the peer port besides the members' own.
std::uint64_t other_connections_max();

// Clients get the open files that are left. Call it once the log and the state are open.
// `program_files` are reserved for the ports, and for the program around the node.
ClientFiles files_for_clients(const NodeSettings& settings, std::size_t members,
                              std::uint64_t program_files, spdlog::logger& log);

}  // namespace raftbus::node
