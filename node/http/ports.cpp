// SPDX-License-Identifier: MPL-2.0
#include "node/http/ports.hpp"

#include <fmt/format.h>

#include "bus/open_files.hpp"
#include "clients/cpp/core/endpoints.hpp"
#include "messages/protocol/field.hpp"
#include "node/http/paths.hpp"
#include "observe/page/gatherer.hpp"
#include "observe/page/login.hpp"
#include "observe/page/sampler.hpp"

namespace raftbus::cli {
namespace {

bool has_login(const NodeSettings& settings) {
    return !settings.keys.empty() && !settings.ports.http.certificate.empty();
}

// The users who are logged in take a part of the open files.
std::size_t logged_in_users_max() {
    return std::clamp<std::size_t>(open_files_limit() / 512, 1, 8);
}

void check_tls_files(const HttpSettings& port, std::string_view option) {
    if (!port.address && !(port.certificate + port.key).empty())
        throw Failure(Exit::refused,
                      fmt::format("TLS files are given for --{}, but the port is off", option),
                      fmt::format("add --{} HOST:PORT, or remove these options", option));
    if (port.certificate.empty() != port.key.empty())
        throw Failure(Exit::refused, fmt::format("TLS for --{} needs two files", option),
                      fmt::format("set --{0}-cert and --{0}-key; raftbus keys certificate --host "
                                  "creates these files",
                                  option));
}

std::unique_ptr<net::TlsContext> tls_of(const HttpSettings& port) {
    if (port.certificate.empty()) return nullptr;
    return std::make_unique<net::TlsContext>(net::TlsFiles{port.certificate, port.key});
}

http::ServerOptions server_options(net::TlsContext* tls, const char* name, bool remote,
                                   spdlog::logger& log) {
    http::ServerOptions options{tls, remote};
    options.on_reload = [name, &log](const Result<bool>& reloaded) {
        if (reloaded)
            log.info("{} port: loaded a new certificate", name);
        else
            log.warn("{} port: {}; the earlier certificate stays in use", name,
                     reloaded.error().message);
    };
    return options;
}

NodeLook look_at_self(const http::Observed& observed) {
    const auto vitals = observed.node.vitals(std::chrono::seconds(1));
    NodeLook look{.figures = Figures(http::metrics_text(observed, vitals.get()))};
    if (vitals) look.status = http::status_in(vitals.get());
    look.node = look[Field::node].number();
    return look;
}

bool is_probe(const http::Request& request) {
    return request.path == "/livez" || request.path == "/readyz";
}

}  // namespace

void check_http_settings(const NodeSettings& settings) {
    const HttpSettings& web = settings.ports.http;
    check_tls_files(web, "http");
    check_tls_files(settings.ports.metrics, "metrics");
    if (web.address && !http::is_local_host(web.address->host) && !has_login(settings))
        throw Failure(
            Exit::refused,
            fmt::format("--http {} is not a loopback address, so the web UI needs TLS and "
                        "a login",
                        short_form(web.address->text())),
            "set --keys, --http-cert and --http-key, or use 127.0.0.1; for Prometheus and "
            "probes on other machines, use --metrics");
}

struct HttpPorts::Servers {
    std::unique_ptr<net::TlsContext> web_tls, metrics_tls;
    page::Feed feed;
    std::optional<page::Site> site;
    std::optional<page::Gatherer> gatherer;
    std::optional<page::Sampler> sampler;
    std::optional<page::Login> login;
    std::optional<http::Server> web, metrics;

    void open_web(const http::Observed& observed, const std::string& server_key,
                  spdlog::logger& log) {
        const NodeSettings& settings = observed.settings;
        const Endpoint& address = *settings.ports.http.address;
        const bool remote = !http::is_local_host(address.host);
        const std::string client = reachable(observed.node.client_endpoint(), "tcp://127.0.0.1:1");
        if (has_login(settings)) sampler.emplace([&observed] { return look_at_self(observed); });
        if (sampler)
            login.emplace(client, server_key, logged_in_users_max(), sampler->trends());
        else
            site.emplace(feed, page::Offer{.mode = server_key.empty() ? "node" : "locked"});
        if (server_key.empty())
            gatherer.emplace(feed, page::Gatherer::Keys::hidden, std::vector{client});
        const auto answer = [this, &observed, remote](const http::Request& request) {
            const bool of_node = request.path == "/metrics" || request.path == "/status";
            if (remote && of_node)
                return http::Response{404, "this path is served on loopback only; use --metrics\n"};
            if (login && !of_node && !is_probe(request)) return login->answer(request);
            return site && site->has(request) ? site->answer(request)
                                              : http::answer_path(observed, request);
        };
        web.emplace(address, answer, server_options(web_tls.get(), "http", remote, log));
    }

    void open_metrics(const http::Observed& observed, spdlog::logger& log) {
        const HttpSettings& port = observed.settings.ports.metrics;
        http::ServerOptions options = server_options(metrics_tls.get(), "metrics", true, log);
        options.body_bytes_max = 0;
        const auto answer = [&observed](const http::Request& request) {
            if (request.path == "/metrics" || is_probe(request))
                return http::answer_path(observed, request);
            return http::Response{404, "this port serves /metrics, /livez and /readyz\n"};
        };
        metrics.emplace(*port.address, answer, std::move(options));
    }
};

HttpPorts::HttpPorts(http::Observed& observed, const std::string& server_key, spdlog::logger& log)
    : servers_(std::make_unique<Servers>()) {
    const PortSettings& ports = observed.settings.ports;
    servers_->web_tls = tls_of(ports.http);
    servers_->metrics_tls = tls_of(ports.metrics);
    observed.certificates.http = servers_->web_tls.get();
    observed.certificates.metrics = servers_->metrics_tls.get();
    if (ports.http.address) servers_->open_web(observed, server_key, log);
    if (ports.metrics.address) servers_->open_metrics(observed, log);
}

HttpPorts::~HttpPorts() = default;

std::uint64_t HttpPorts::files_max(const NodeSettings& settings, std::uint64_t members) {
    const std::uint64_t metrics = settings.ports.metrics.address ? http::Server::kFilesMax : 0;
    if (!settings.ports.http.address) return metrics;
    return metrics + http::Server::kFilesMax +
           (has_login(settings) ? (logged_in_users_max() + 1) * page::Login::files_per_user(members)
                                : page::Gatherer::files_max(members));
}

std::string HttpPorts::page_url(const NodeSettings& settings, const std::string& client) {
    const HttpSettings& web = settings.ports.http;
    if (!web.address) return {};
    return fmt::format("{}://{}/", web.certificate.empty() ? "http" : "https",
                       short_form(reachable(web.address->text(), client)));
}

}  // namespace raftbus::cli
