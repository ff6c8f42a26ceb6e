// SPDX-License-Identifier: MPL-2.0
// sources: combines a node's flags, environment and configuration file.
//
// Owns: the resolution of paths, and the unit of a lease in a file. Errors throw Failure{refused}.
#pragma once

#include <string>
#include <vector>

#include "node/config/options.hpp"

namespace raftbus::node {

// Adds the environment and the --config file to the flags, and resolves the paths. Unless
// `overridden` is null, it receives the names of the file's options that a flag or a variable sets.
Options read_node_options(Options flags, const Environment& environment,
                          std::vector<std::string>* overridden = nullptr);

}  // namespace raftbus::node
