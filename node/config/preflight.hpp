// SPDX-License-Identifier: MPL-2.0
// preflight: checks a configuration without starting a node, for --print-config.
//
// Binds no port, resolves no host name, and changes no file.
#pragma once

#include <string>
#include <vector>

#include "base/program/options.hpp"

namespace raftbus::node {

// Throws Failure{refused} for a value that a node would refuse. Returns the warnings.
std::vector<std::string> check_node_options(const Options& options);

}  // namespace raftbus::node
