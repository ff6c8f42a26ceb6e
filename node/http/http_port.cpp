// SPDX-License-Identifier: MPL-2.0
#include "node/http/http_port.hpp"

#include "base/check.hpp"
#include "node/http/paths.hpp"

namespace raftbus::node {
namespace {

class MetricsPort final : public HttpPort {
public:
    explicit MetricsPort(const HttpSettings& settings)
        : HttpPort("metrics", {"metrics scrapers", "--metrics"}, settings) {}

    std::uint64_t files_max(std::size_t /*members*/) const override {
        return http::Server::kFilesMax;
    }

    void start(const Observed& node, std::function<void()> /*on_drained*/) override {
        const auto answer = [&node](const http::Request& request) {
            if (request.path == "/metrics" || is_probe(request)) return answer_path(node, request);
            return http::Response{404, "this port serves /metrics, /livez and /readyz\n"};
        };
        serve(answer, {.remote = true, .body_bytes_max = 0});
    }
};

}  // namespace

HttpPort::HttpPort(std::string_view name, PortRole role, HttpSettings settings)
    : name_(name), role_(role), settings_(std::move(settings)) {
    CHECK(settings_.address.has_value(), "a port that is off is not constructed");
}

void HttpPort::open(bool /*new_node*/, spdlog::logger& log) {
    log_ = &log;
    if (!has_tls()) return;
    tls_ = std::make_unique<net::TlsContext>(net::TlsFiles{settings_.certificate, settings_.key});
}

void HttpPort::serve(http::Server::Handler answer, http::ServerOptions options) {
    CHECK(log_ != nullptr && !server_, "a port is opened first, and started once");
    options.tls = tls_.get();
    options.on_reload = [this](const Result<bool>& reloaded) {
        if (reloaded)
            log_->info("{} port: loaded a new certificate", name_);
        else
            log_->warn("{} port: {}; the earlier certificate stays in use", name_,
                       reloaded.error().message);
    };
    server_.emplace(address(), std::move(answer), std::move(options));
}

bool is_probe(const http::Request& request) {
    return request.path == "/livez" || request.path == "/readyz";
}

std::unique_ptr<Port> make_metrics_port(const HttpSettings& settings) {
    return std::make_unique<MetricsPort>(settings);
}

}  // namespace raftbus::node
