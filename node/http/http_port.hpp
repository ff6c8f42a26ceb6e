// SPDX-License-Identifier: MPL-2.0
// http_port: the ports of a node that serve HTTP.
#pragma once

#include <optional>

#include "base/net/http_server.hpp"
#include "base/net/tls_context.hpp"
#include "node/config/options.hpp"
#include "node/port.hpp"

namespace raftbus::node {

// Owns the certificate and the server of one HTTP port. A subclass decides which paths it serves.
// The settings have an address, and the server exists only between serve() and stop().
class HttpPort : public Port {
public:
    std::string_view name() const final { return name_; }
    std::vector<ListenAddress> addresses() const final { return {{address().text(), role_}}; }
    void open(bool new_node, spdlog::logger& log) final;
    void stop() override { server_.reset(); }
    const net::TlsContext* tls() const final { return tls_.get(); }

protected:
    HttpPort(std::string_view name, PortRole role, HttpSettings settings);

    const Endpoint& address() const { return settings_.address.value(); }
    bool has_tls() const { return !settings_.certificate.empty(); }
    // Binds the port. It adds the certificate to `options`. Throws Failure{refused}.
    void serve(http::Server::Handler answer, http::ServerOptions options);

private:
    const std::string_view name_;
    const PortRole role_;
    const HttpSettings settings_;
    spdlog::logger* log_ = nullptr;  // It is set by open().
    std::unique_ptr<net::TlsContext> tls_;
    std::optional<http::Server> server_;
};

bool is_probe(const http::Request& request);

// Returns the port of --metrics, which serves the metrics and the probes to other machines.
std::unique_ptr<Port> make_metrics_port(const HttpSettings& settings);

}  // namespace raftbus::node
