// SPDX-License-Identifier: MPL-2.0
// embedded_settings: turns the options of a raftbus::Node into the settings of a node.
//
// Owns: which options of `raftbus node` an embedded node refuses. Errors throw Failure{refused}.
#pragma once

#include <raftbus/node.hpp>

#include "node/config/options.hpp"

namespace raftbus::embedded {

// Combines the settings in code with the configuration file.
Options embedded_options(const embedded::Node::Options& given);

// The node has no client port unless the options name one. `machine` must outlive the result.
node::NodeSettings embedded_settings(const Options& options, const MachineType& machine,
                                     bool allows_client_port);

}  // namespace raftbus::embedded
