// SPDX-License-Identifier: MPL-2.0
// node: what the commands node and etcd share.
#pragma once

#include "node/node_process.hpp"

namespace raftbus::cli {

// Like run_node_process(), but turns the errors of the disk into a Failure with advice.
Exit run_configured_node(const Options& options, const NodeSettings& settings,
                         const ReadOptions& reread);

}  // namespace raftbus::cli
