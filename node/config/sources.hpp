// SPDX-License-Identifier: MPL-2.0
// sources: combines a node's flags, environment and configuration file.
//
// Owns: the resolution of paths, and the rule for ambiguous settings: a first start refuses them,
// and a node that already has data continues with a warning. Errors throw Failure{refused}.
#pragma once

#include "node/options.hpp"

namespace raftbus::cli {

// Adds the environment and the --config file to the flags, and resolves the paths.
Options read_node_options(Options flags, const Environment& environment);

// Throws the first ambiguity, unless `data` is the directory of a node that has started before.
void refuse_on_first_start(const std::vector<Ambiguity>& ambiguities, const std::string& data);

}  // namespace raftbus::cli
