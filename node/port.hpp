// SPDX-License-Identifier: MPL-2.0
// port: a service of a node that does not use ZeroMQ, such as etcd's API or the web UI. The program
// around a node constructs its ports, so the node knows none of them.
#pragma once

#include <spdlog/logger.h>

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "bus/peers/endpoint.hpp"

namespace raftbus {
class LocalClients;
struct GatewayOptions;
namespace net {
class TlsContext;
}
}  // namespace raftbus

namespace raftbus::node {

class Exposition;
struct HealthCheck;
struct Observed;

struct ListenAddress {
    std::string endpoint;  // It is empty if the port is off.
    PortRole role;
};

// A node calls open(), start() and stop() in that order, on one thread. It may skip the later ones
// if its start fails, and it may call stop() without start(). A port opens no file before open().
class Port {
public:
    virtual ~Port() = default;

    // Returns the value of the label `port` in the metrics.
    virtual std::string_view name() const = 0;
    virtual std::vector<ListenAddress> addresses() const = 0;
    // Returns the maximum number of files that the port opens in a cluster of this size.
    virtual std::uint64_t files_max(std::size_t members) const = 0;
    // Adds the port's URL to the node's status. `peer` is the node's address for its peers.
    virtual void advertise(GatewayOptions& /*gateway*/, const std::string& /*peer*/) const {}

    // Runs once the data directory is open, and before the bus exists. `new_node` is true if the
    // Raft log is empty. `log` outlives the port. Throws Failure{refused}.
    virtual void open(bool new_node, spdlog::logger& log) = 0;
    // Returns the port's connection to the gateway after open(), or null if it needs none.
    virtual LocalClients* clients() const { return nullptr; }
    // Begins to serve. `node` is valid until stop(). Throws Failure{refused}.
    virtual void start(const Observed& node, std::function<void()> on_drained) = 0;
    // Returns true if the port now lets its clients leave. It then calls `on_drained` from any
    // thread, which stops the node. This method must be safe in a signal handler.
    virtual bool drain() noexcept { return false; }
    // Ends the threads that use `node`.
    virtual void stop() = 0;

    // After open(), any thread may call the remaining methods.

    // Returns null without TLS.
    virtual const net::TlsContext* tls() const = 0;
    virtual void add_metrics(Exposition& /*out*/) const {}
    // Adds the port's conditions for /readyz.
    virtual void add_checks(std::vector<HealthCheck>& /*checks*/) const {}
};

using Ports = std::vector<std::unique_ptr<Port>>;

}  // namespace raftbus::node
