// SPDX-License-Identifier: MPL-2.0
#include "etcd/etcd_port.hpp"

#include <filesystem>

#include "base/os/clock.hpp"
#include "base/program/failure.hpp"
#include "bus/open_files.hpp"
#include "clients/cpp/core/endpoints.hpp"
#include "etcd/etcd_metrics.hpp"
#include "etcd/member/bus_advice.hpp"
#include "etcd/server.hpp"
#include "node/http/trouble.hpp"

namespace raftbus::etcd {
namespace {

// Adds up the sizes of a directory's files, at most once in a few seconds.
class DirectorySize {
public:
    explicit DirectorySize(std::string path) : path_(std::move(path)) {}

    std::uint64_t operator()() {
        if (steady_now() < valid_until_) return bytes_;
        valid_until_ = steady_now() + std::chrono::seconds(5);
        bytes_ = 0;
        std::error_code error, file_error;
        for (std::filesystem::recursive_directory_iterator file(path_, error), end;
             !error && file != end; file.increment(error))
            if (const std::uintmax_t size = file->file_size(file_error); !file_error)
                bytes_ += size;
        return bytes_;
    }

private:
    std::string path_;
    std::uint64_t bytes_ = 0;
    Moment valid_until_;
};

// Runs a Server inside a node. The server exists from open() on, and outlives the node's bus.
class EtcdPort final : public node::Port {
public:
    // `advertised` lists the URLs for clients; it is empty for the default.
    EtcdPort(ServerOptions options, std::string advertised)
        : options_(std::move(options)), advertised_(std::move(advertised)) {}

    std::string_view name() const override { return "etcd"; }

    std::vector<node::ListenAddress> addresses() const override {
        const PortRole role =
            options_.member ? member::kClientUrlsRole : PortRole{"etcd clients", "--etcd"};
        std::vector<node::ListenAddress> all;
        for (const ListenUrl& listener : options_.listeners)
            if (!listener.url.is_unix()) all.push_back({listener.url.address.text(), role});
        return all;
    }

    std::uint64_t files_max(std::size_t /*members*/) const override { return connections_max(); }

    // By default, a port on all addresses takes its host from the node's peer endpoint.
    void advertise(GatewayOptions& gateway, const std::string& peer) const override {
        gateway.etcd = advertised_;
        if (!advertised_.empty()) return;
        const Url& url = options_.listeners.at(0).url;
        gateway.etcd =
            (url.tls ? "https://" : "http://") + short_form(reachable(url.address.text(), peer));
    }

    void open(bool new_node, spdlog::logger& log) override {
        ServerOptions options = options_;
        options.connections_max = connections_max();
        options.startup.new_node = new_node;
        if (options.member && !new_node) options.member->joins = false;
        clients_ = std::make_unique<LocalClients>(name());
        server_ = or_refuse(Server::open(options, *clients_, log));
        for (std::size_t i = 0; i < options.listeners.size(); ++i) {
            auto [url, offer, also_plain] = options.listeners[i];
            url.address.port = server_->port(i);
            const char* const with_tls = also_plain ? " with and without TLS" : " with TLS";
            log.info("serving {} on {}{}",
                     has_grpc(offer) || has_json(offer) ? "etcd's API" : "metrics and probes",
                     url.location(), url.tls ? with_tls : "");
        }
    }

    LocalClients* clients() const override { return clients_.get(); }

    // Only `raftbus etcd` serves /metrics on this port.
    void start(const node::Observed& node, std::function<void()> on_drained) override {
        server_->disk_usage().start(
            "raftbus-usage", [&node, size = DirectorySize(node.data)]() mutable {
                std::error_code error;
                const std::filesystem::space_info space = std::filesystem::space(node.data, error);
                return DiskUsage{size(), error ? 0 : space.available};
            });
        server_->start(*node.node.pool(), std::move(on_drained));
        if (!options_.member) return;
        server_->scrapes().start("raftbus-metrics",
                                 [this, &node, size = DirectorySize(node.data)]() mutable {
                                     return etcd_metrics_text(node, server_->meters(), size());
                                 });
    }

    bool drain() noexcept override {
        server_->drain();
        return true;
    }

    void stop() override {
        if (!server_) return;
        server_->scrapes().stop();
        server_->disk_usage().stop();
    }

    const net::TlsContext* tls() const override { return server_->tls(); }

    void add_metrics(node::Exposition& out) const override {
        add_port_metrics(out, server_->meters(), tls());
    }

    void add_checks(std::vector<node::HealthCheck>& checks) const override {
        checks.push_back({"etcd", server_->meters().ready ? "" : "the port does not serve"});
    }

private:
    // The process raises its limit on open files after it has constructed its ports.
    std::uint64_t connections_max() const {
        const std::uint64_t files = open_files_limit();
        if (!options_.member) return std::min(options_.connections_max, files / 4);
        // Only the tools use the native port of `raftbus etcd`, so its clients get most open files.
        constexpr std::uint64_t kOwnFiles = 1'024;
        const std::uint64_t left = files / 4 * 3 - std::min(files / 4 * 3, kOwnFiles);
        return std::min(options_.connections_max, std::max(files / 4, left));
    }

    const ServerOptions options_;
    const std::string advertised_;
    std::unique_ptr<LocalClients> clients_;
    std::unique_ptr<Server> server_;
};

}  // namespace

std::unique_ptr<node::Port> make_port(const node::NodeSettings& settings, const Options& options) {
    const node::EtcdSettings& port = settings.ports.etcd;
    ServerOptions server{.connections_max = settings.connections_max};
    if (!port.certificate.empty()) server.tls = {port.certificate, port.key, port.authority};
    server.listeners = {{{server.tls.has_value(), port.address.value()}}};
    server.startup.keeps_history = options.given("history");
    server.startup.keeps_value_limit = options.given("value-bytes-max");
    return make_port(settings, std::move(server));
}

std::unique_ptr<node::Port> make_port(const node::NodeSettings& settings, ServerOptions server) {
    const node::EtcdSettings& port = settings.ports.etcd;
    server.needs_user = !settings.keys.empty();
    server.logins.token_ttl = port.token_ttl;
    server.logins.bcrypt_cost = static_cast<unsigned>(port.bcrypt_cost);
    server.translator.memory_bytes = settings.memory / 4;
    server.translator.election_timeout = settings.raft.election_timeout_min;
    return std::make_unique<EtcdPort>(std::move(server), port.advertised);
}

}  // namespace raftbus::etcd
