// SPDX-License-Identifier: MPL-2.0
// etcd_port: the node's etcd port, as its settings describe it.
//
// Owns: the rules on when the port needs TLS, and its share of the node's memory and open files.
#pragma once

#include <spdlog/logger.h>

#include <functional>
#include <memory>
#include <thread>

#include "node/options.hpp"

namespace raftbus {
class LocalClients;
namespace net {
class TlsContext;
}
namespace etcd {
class Meters;
class Server;
}  // namespace etcd
}  // namespace raftbus

namespace raftbus::cli {

// Throws Failure{refused} if the options of the port do not fit together.
void check_etcd_settings(const NodeSettings& settings);

class EtcdPort {
public:
    // Binds the port if the settings have one. `new_node`: its log is empty. Throws
    // Failure{refused}.
    EtcdPort(const NodeSettings& settings, const Options& options, bool new_node,
             spdlog::logger& log);
    ~EtcdPort();

    // Returns null if the port is off.
    LocalClients* clients() const { return clients_.get(); }
    // Returns null without TLS.
    const net::TlsContext* tls() const;
    // Returns null if the port is off.
    const etcd::Meters* meters() const;
    // The port's thread calls `on_drained` once the clients have left after drain().
    void start(std::function<void()> on_drained);
    // `raftbus etcd` serves /metrics until the result is destroyed. `collect` takes the size of the
    // data directory, and may block.
    [[nodiscard]] std::jthread serve_metrics(const NodeSettings& settings,
                                             std::function<std::string(std::uint64_t)> collect);
    // Returns false if the port is off. It is safe in a signal handler.
    bool drain() noexcept;

    // Returns the maximum number of the port's connections, which is 0 if the port is off.
    static std::uint64_t connections_max(const NodeSettings& settings);
    // Returns the URLs that clients use, separated by commas; empty if the port is off. By default,
    // a port on all addresses takes its host from the node's peer endpoint.
    static std::string url(const NodeSettings& settings, const std::string& peer);

private:
    std::unique_ptr<LocalClients> clients_;
    std::unique_ptr<etcd::Server> server_;
};

}  // namespace raftbus::cli
