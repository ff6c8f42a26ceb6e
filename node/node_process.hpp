// SPDX-License-Identifier: MPL-2.0
// node_process: a node that has its process to itself.
//
// Owns: signals, the allocator's tuning, the limits of the process, and the service manager.
#pragma once

#include "node/instance.hpp"

namespace raftbus::node {

// A process has at most one such object, which runs one node.
class NodeProcess {
public:
    // Prepares the process and its log. Under a service manager, it waits until the addresses
    // of the bus and those of the ports are free.
    NodeProcess(const NodeSettings& settings, std::vector<ListenAddress> addresses, Ports ports);

    spdlog::logger& log() const { return *logger_.logger(); }
    const Ports& ports() const { return ports_; }

    // Runs until a signal ends it. SIGINT, SIGTERM and SIGQUIT stop the node in good order, a
    // second one at once; SIGUSR1 writes the latest events of its threads to the log. Returns done
    // or fatal; throws Failure{refused} if the node cannot start. `settings` are those of
    // `options`. The process provides the hook on_failure.
    Exit run(const Options& options, NodeSettings settings, const ReadOptions& reread,
             NodeHooks hooks = {});

private:
    NodeLogger logger_;
    Ports ports_;  // The method run() passes them to the node.
};

}  // namespace raftbus::node
