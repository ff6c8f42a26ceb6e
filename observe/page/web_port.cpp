// SPDX-License-Identifier: MPL-2.0
#include "observe/page/web_port.hpp"

#include <fmt/format.h>

#include "bus/open_files.hpp"
#include "clients/cpp/core/endpoints.hpp"
#include "messages/protocol/field.hpp"
#include "node/config/port_rules.hpp"
#include "node/figures.hpp"
#include "node/http/http_port.hpp"
#include "node/http/paths.hpp"
#include "observe/page/gatherer.hpp"
#include "observe/page/login.hpp"
#include "observe/page/sampler.hpp"

namespace raftbus::observe::page {
namespace {

// The users who are logged in take a part of the open files.
std::size_t logged_in_users_max() {
    return std::clamp<std::size_t>(open_files_limit() / 512, 1, 8);
}

NodeLook look_at_self(const node::Observed& observed) {
    const auto vitals = observed.node.vitals(std::chrono::seconds(1));
    NodeLook look{.figures = node::figures_of(observed, vitals.get())};
    if (vitals) look.status = node::status_in(vitals.get());
    look.node = look[Field::node].number();
    return look;
}

// Serves the web UI of one node. Between start() and stop(), it has either a login or one site for
// all visitors.
class WebPort final : public node::HttpPort {
public:
    explicit WebPort(const node::NodeSettings& settings)
        : HttpPort("http", {"HTTP clients", "--http"}, settings.ports.http),
          has_login_(node::web_ui_has_login(settings)) {}

    std::uint64_t files_max(std::size_t members) const override {
        return http::Server::kFilesMax +
               (has_login_ ? (logged_in_users_max() + 1) * Login::files_per_user(members)
                           : Gatherer::files_max(members));
    }

    // A port on all addresses takes its host from the node's client endpoint.
    void advertise(GatewayOptions& gateway, const std::string& /*peer*/) const override {
        gateway.page = fmt::format("{}://{}/", has_tls() ? "https" : "http",
                                   short_form(reachable(address().text(), gateway.client)));
    }

    void start(const node::Observed& observed, std::function<void()> /*on_drained*/) override {
        const std::string client = reachable(observed.node.client_endpoint(), "tcp://127.0.0.1:1");
        const std::string& server_key = observed.server_key;
        if (has_login_) {
            sampler_.emplace([&observed] { return look_at_self(observed); });
            login_.emplace(client, server_key, logged_in_users_max(), sampler_->trends());
        } else {
            site_.emplace(feed_, Offer{.mode = server_key.empty() ? "node" : "locked"});
        }
        if (server_key.empty())
            gatherer_.emplace(feed_, Gatherer::Keys::hidden, std::vector{client});
        serve(std::bind_front(&WebPort::answer, this, std::cref(observed)),
              {.remote = is_remote()});
    }

    void stop() override {
        HttpPort::stop();
        login_.reset();
        sampler_.reset();
        gatherer_.reset();
        site_.reset();
    }

private:
    bool is_remote() const { return !http::is_local_host(address().host); }

    http::Response answer(const node::Observed& observed, const http::Request& request) {
        const bool of_node = request.path == "/metrics" || request.path == "/status";
        if (of_node && is_remote())
            return {404, "this path is served on loopback only; use --metrics\n"};
        if (login_ && !of_node && !node::is_probe(request)) return login_->answer(request);
        return site_ && site_->has(request) ? site_->answer(request)
                                            : node::answer_path(observed, request);
    }

    const bool has_login_;
    Feed feed_;
    std::optional<Site> site_;
    std::optional<Gatherer> gatherer_;
    std::optional<Sampler> sampler_;
    std::optional<Login> login_;
};

}  // namespace

std::unique_ptr<node::Port> make_web_port(const node::NodeSettings& settings) {
    return std::make_unique<WebPort>(settings);
}

}  // namespace raftbus::observe::page
