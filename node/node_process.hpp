// SPDX-License-Identifier: MPL-2.0
// node_process: a node that has its process to itself.
//
// Owns: signals, the allocator's tuning, the limits of the process, and the service manager.
#pragma once

#include "node/instance.hpp"

namespace raftbus::cli {

// Runs until a signal ends it. SIGINT, SIGTERM and SIGQUIT stop the node in good order, a second
// one at once; SIGUSR1 writes the latest events of its threads to the log. Returns done or fatal;
// throws Failure{refused} if the node cannot start. `settings` are those of `options`.
Exit run_node_process(const Options& options, NodeSettings settings, const ReadOptions& reread);

}  // namespace raftbus::cli
