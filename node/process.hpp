// SPDX-License-Identifier: MPL-2.0
// process: a node put together from storage, actors and bus, and its life as a process.
//
// Owns: the order in which things are opened and closed, the data directory's identity, signals.
#pragma once

#include "node/options.hpp"
#include "toolkit/failure.hpp"

namespace raftbus::cli {

// Reads the node's options from their sources, as these are now. Throws Failure.
using ReadOptions = std::function<Options()>;

// Runs until a signal ends it. SIGINT, SIGTERM and SIGQUIT stop the node in good order, a second
// one at once; SIGUSR1 writes the latest events of its threads to the log. Returns done or fatal;
// throws Failure{refused} if the node cannot start. `settings` are those of `options`.
Exit run_node_process(const Options& options, NodeSettings settings, const ReadOptions& reread);

}  // namespace raftbus::cli
