// SPDX-License-Identifier: MPL-2.0
// printing: writes configuration files: the effective settings, and the commented example.
#pragma once

#include <string>
#include <vector>

#include "base/program/options.hpp"

namespace raftbus::node {

// Returns every option with its value and source, as a configuration file.
std::string printed_config(const Options& options);

// Returns the comment lines with which --print-config ends: the resulting failover options and
// memory budget in fixed units, and the file's `overridden` options. launch/preflight.sh reads
// them.
std::string printed_summary(const Options& options, const std::vector<std::string>& overridden);

// Returns the content of launch/raftbus.conf.example.
std::string example_config();

}  // namespace raftbus::node
