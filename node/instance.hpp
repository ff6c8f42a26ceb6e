// SPDX-License-Identifier: MPL-2.0
// instance: a node put together from storage, actors and bus, from its start to its stop.
//
// Owns: the order in which things are opened and closed.
// Must not know: signals, or any other state of the process. A process may hold several instances.
#pragma once

#include <functional>
#include <memory>

#include "base/program/failure.hpp"
#include "node/config/options.hpp"
#include "node/hooks.hpp"
#include "node/logger.hpp"
#include "node/port.hpp"

namespace raftbus::node {

// Reads the node's options from their sources, as these are now. Throws Failure.
using ReadOptions = std::function<Options()>;

// The owner calls start(), wait() and close() once each, in that order and on one thread. From the
// construction until close(), any thread or signal handler may call the noexcept methods.
class NodeInstance {
public:
    // Opens the data directory and binds the ports. `settings` are those of `options`. Throws
    // Failure{refused} if the node cannot start. The logger must outlive the instance.
    NodeInstance(const Options& options, NodeSettings settings, const ReadOptions& reread,
                 NodeLogger& logger, Ports ports, NodeHooks hooks);
    NodeInstance(NodeInstance&&) = delete;
    ~NodeInstance();

    void start();
    // Blocks until the node has stopped. Returns false if it has failed.
    bool wait();
    // Ends the remaining threads. After an orderly stop, it also completes the files.
    void close();

    // Begins the orderly stop.
    void stop() noexcept;
    // These two methods do what Inspector's do.
    void dump_soon() noexcept;
    void reload_soon() noexcept;
    // Silences the node and writes its recordings, because the process is about to end.
    void report_crash() noexcept;

private:
    struct Assembly;

    const std::unique_ptr<Assembly> assembly_;
};

}  // namespace raftbus::node
