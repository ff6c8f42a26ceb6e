// SPDX-License-Identifier: MPL-2.0
#include "node/etcd_port.hpp"

#include <filesystem>

#include "bus/open_files.hpp"
#include "clients/cpp/core/endpoints.hpp"
#include "etcd/server.hpp"
#include "node/member_settings.hpp"
#include "observe/page/server.hpp"
#include "os/clock.hpp"
#include "toolkit/failure.hpp"

namespace raftbus::cli {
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

bool has_etcd_port(const NodeSettings& settings) {
    return settings.ports.etcd.address || settings.ports.etcd.member;
}

void describe_member(const EtcdMemberSettings& member, bool new_node, etcd::ServerOptions& server) {
    server.listeners = member.client_listeners;
    server.tls = member.client_tls;
    server.names_users = member.client_cert_auth;
    server.member = member.self;
    server.member->joins = new_node && member.initial.exists;
    server.retention = member.retention;
    server.logins.token_expiry = member.token_expiry;
    server.translator.request_bytes_max = member.request_bytes_max;
    server.translator.txn_ops_max = member.txn_ops_max;
    server.translator.streams_max = member.streams_max;
    if (member.progress_interval) server.translator.progress_interval = *member.progress_interval;
    server.translator.peer_schemes = member.peer_schemes();
}

}  // namespace

void check_etcd_settings(const NodeSettings& settings) {
    const EtcdSettings& port = settings.ports.etcd;
    const int files = !port.certificate.empty() + !port.key.empty() + !port.authority.empty();
    const std::string make_files =
        "set --etcd-cert, --etcd-key and --etcd-ca; raftbus keys certificate creates these files "
        "(docs/reference/etcd.md)";
    if (files > 0 && !port.address)
        throw Failure(Exit::refused, "TLS files are given for the etcd port, but the port is off",
                      "add --etcd HOST:PORT, or remove these options");
    if (!port.advertised.empty() && !port.address)
        throw Failure(Exit::refused, "--etcd-advertise is given, but the etcd port is off",
                      "add --etcd HOST:PORT, or remove that option");
    if (!port.address || files == 3) return;
    if (files > 0)
        throw Failure(Exit::refused, "TLS on the etcd port needs three files", make_files);
    if (!settings.keys.empty())
        throw Failure(Exit::refused,
                      "with --keys, the etcd port identifies users by their TLS certificates",
                      make_files);
    if (!http::is_local_host(port.address->host) && !settings.insecure_bind)
        throw Failure(Exit::refused, "--etcd is not a loopback address, so the port needs TLS",
                      make_files);
}

EtcdPort::EtcdPort(const NodeSettings& settings, const Options& options, bool new_node,
                   spdlog::logger& log) {
    const EtcdSettings& port = settings.ports.etcd;
    if (!has_etcd_port(settings)) return;
    etcd::ServerOptions server{.needs_user = !settings.keys.empty(),
                               .connections_max = connections_max(settings),
                               .translator = {settings.memory / 4, DirectorySize(settings.data)}};
    server.translator.election_timeout = settings.raft.election_timeout_min;
    server.translator.free_bytes = [data = settings.data]() -> std::uint64_t {
        std::error_code error;
        const std::filesystem::space_info space = std::filesystem::space(data, error);
        return error ? 0 : space.available;
    };
    server.startup = {.new_node = new_node,
                      .keeps_history = options.given("history"),
                      .keeps_value_limit = options.given("value-bytes-max")};
    server.logins = {port.token_ttl, static_cast<unsigned>(port.bcrypt_cost)};
    if (!port.certificate.empty()) server.tls = {port.certificate, port.key, port.authority};
    if (port.member)
        describe_member(*port.member, new_node, server);
    else
        server.listeners = {{{server.tls.has_value(), *port.address}}};
    clients_ = std::make_unique<LocalClients>();
    server_ = or_refuse(etcd::Server::open(server, *clients_, log));
    for (std::size_t i = 0; i < server.listeners.size(); ++i) {
        auto [url, offer, also_plain] = server.listeners[i];
        url.address.port = server_->port(i);
        const char* const with_tls = also_plain ? " with and without TLS" : " with TLS";
        log.info("serving {} on {}{}",
                 has_grpc(offer) || has_json(offer) ? "etcd's API" : "metrics and probes",
                 url.location(), url.tls ? with_tls : "");
    }
}

EtcdPort::~EtcdPort() = default;

const net::TlsContext* EtcdPort::tls() const {
    return server_ ? server_->tls() : nullptr;
}

const etcd::Meters* EtcdPort::meters() const {
    return server_ ? &server_->meters() : nullptr;
}

void EtcdPort::start(std::function<void()> on_drained) {
    if (server_) server_->start(std::move(on_drained));
}

std::jthread EtcdPort::serve_metrics(const NodeSettings& settings,
                                     std::function<std::string(std::uint64_t)> collect) {
    if (!settings.ports.etcd.member) return {};
    return server_->scrapes().start(
        [collect = std::move(collect), size = DirectorySize(settings.data)]() mutable {
            return collect(size());
        });
}

bool EtcdPort::drain() noexcept {
    if (server_) server_->drain();
    return server_ != nullptr;
}

std::uint64_t EtcdPort::connections_max(const NodeSettings& settings) {
    if (!has_etcd_port(settings)) return 0;
    const std::uint64_t files = open_files_limit();
    if (!settings.ports.etcd.member) return std::min(settings.connections_max, files / 4);
    // Only the tools use the native port of `raftbus etcd`, so its clients get most open files.
    constexpr std::uint64_t kOwnFiles = 1'024;
    const std::uint64_t left = files / 4 * 3 - std::min(files / 4 * 3, kOwnFiles);
    return std::min(settings.ports.etcd.member->connections_max, std::max(files / 4, left));
}

std::string EtcdPort::url(const NodeSettings& settings, const std::string& peer) {
    if (!has_etcd_port(settings)) return {};
    if (!settings.ports.etcd.advertised.empty()) return settings.ports.etcd.advertised;
    return (settings.ports.etcd.certificate.empty() ? "http://" : "https://") +
           short_form(reachable(settings.ports.etcd.address->text(), peer));
}

}  // namespace raftbus::cli
