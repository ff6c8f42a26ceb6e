// SPDX-License-Identifier: MPL-2.0
// hooks: how the program around a node takes part in its start, and learns of its events.
#pragma once

#include <spdlog/logger.h>

#include <functional>
#include <memory>
#include <string>

#include "bus/config.hpp"

namespace raftbus {
class Actor;
namespace net {
class TlsContext;
}
namespace recording {
class Recorder;
}
}  // namespace raftbus

namespace raftbus::node {

// Why a running node cannot serve. Of several reasons, the first one here matters most.
enum class NodeTrouble : std::uint8_t { removed, data_lost, diverged };

// What the program around a node adds to it. These functions run on threads of the node.
struct NodeHooks {
    LocalClients* clients = nullptr;  // If it is set, it must outlive the instance.
    // Receives the term and its leader, or no ID, after each change. It may be empty.
    std::function<void(Term, NodeId)> on_leader = {};
    // Receives each trouble when it begins or ends, perhaps repeatedly. It is set if on_leader is.
    std::function<void(NodeTrouble, bool present)> on_trouble = {};
    // Runs after the failure has been logged. It must end the process, unless the cause is in the
    // user's machine; if it then returns, only the node stops.
    std::function<void(const std::string& message, bool of_machine)> on_failure;
    // If it is set, a node that is removed from its cluster calls it, and then stops.
    std::function<void()> on_removed = {};

    // The node uses the remaining members while it opens. Each may be empty.

    // Runs if the node refuses its data directory. It may throw a Failure with better advice.
    std::function<void()> on_data_refused = {};
    // Returns the maximum number of files that the program opens for a cluster of this size.
    std::function<std::uint64_t(std::size_t members)> files_max = {};
    // Adjusts the configuration before the bus binds its ports.
    std::function<void(NodeConfig&)> configure_bus = {};
    // The metrics report on these certificates. The context must outlive the instance.
    const net::TlsContext* peer_tls = nullptr;
};

// Logs a failure that is not caused by the user's machine, and passes it to on_failure.
void fail_fatally(const std::string& message, const NodeHooks& hooks, spdlog::logger& log);

// Returns true if the calling thread is handling a failure of the user's machine.
bool handles_machine_failure();

// Makes the gateway and the replicator report to on_leader and on_trouble.
std::unique_ptr<Actor> with_tap(std::unique_ptr<Actor> actor, ActorName name,
                                const NodeHooks& hooks, const recording::Recorder& recorder);

}  // namespace raftbus::node
