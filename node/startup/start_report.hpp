// SPDX-License-Identifier: MPL-2.0
// start_report: what a node logs about its settings and its data when it starts.
#pragma once

#include <spdlog/logger.h>

#include "node/config/options.hpp"

namespace raftbus::node {

struct NodeData;

// Logs the warnings about the settings, and the values that were derived.
void log_settings(const NodeSettings& settings, spdlog::logger& log);

// Logs the term, and how far the log and the state reach.
void log_start(spdlog::logger& log, const NodeData& data, const std::string& path);

}  // namespace raftbus::node
