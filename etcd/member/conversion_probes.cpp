// SPDX-License-Identifier: MPL-2.0
#include "etcd/member/conversion_probes.hpp"

#include <fmt/format.h>

#include "base/net/http_session.hpp"
#include "base/program/failure.hpp"

namespace raftbus::etcd::member {
namespace {

constexpr Duration kProbeStallMax = std::chrono::seconds(10);
constexpr std::size_t kProbeConnectionsMax = 64;

class ProbeSession final : public net::HttpSession {
public:
    explicit ProbeSession(std::function<void()> on_output)
        : HttpSession(std::move(on_output), kProbeStallMax) {}
    bool wants_input() const override { return !received(); }

private:
    void on_head(const net::HttpHead& head) override {
        constexpr std::string_view kText = "Content-Type: text/plain; charset=utf-8\r\n";
        constexpr std::string_view kJson = "Content-Type: application/json\r\n";
        const std::string path = head.path();
        close_after_response();
        if (path == "/livez" || path == "/livez/serializable_read")
            return respond(200, kText, "ok\n");
        if (path == "/readyz")
            return respond(503, kText,
                           "[-]serializable_read failed: the member is switching from etcd\n");
        if (path != "/health") return abort();
        // This form is the liveness probe of manifests from before etcd had /livez.
        if (fmt::format("&{}&", head.query()).contains("&serializable=true&"))
            return respond(200, kJson, R"({"health":"true","reason":""})");
        respond(503, kJson, R"({"health":"false","reason":"the member is switching from etcd"})");
    }
    void on_body(std::string_view /*bytes*/) override {}
    void on_end() override {}
    void on_malformed(std::string_view /*reason*/) override { abort(); }
};

}  // namespace

ConversionProbes::ConversionProbes(const EtcdMemberSettings& member)
    : tls_(member.server.tls),
      sockets_(*this, {.tls = tls_ ? &*tls_ : nullptr,
                       .connections_max = kProbeConnectionsMax,
                       .at_limit = net::ServerOptions::AtLimit::evict_oldest,
                       .stall_max = kProbeStallMax}) {
    if (tls_) or_refuse(tls_->reload());
    for (const auto& [url, offer, also_plain] : member.server.listeners) {
        if (offer == etcd::Offer::grpc) continue;
        const net::TlsUse tls = also_plain ? net::TlsUse::optional : net::TlsUse::required;
        const Status bound =
            sockets_.listen({url.address, url.path}, url.tls ? tls : net::TlsUse::never,
                            url.tls && offer == etcd::Offer::metrics);
        if (!bound)
            throw Failure(Exit::refused,
                          fmt::format("cannot listen for probes on {}: {}", url.location(),
                                      bound.error().message),
                          fmt::format("choose another address with {}", flag_of(offer)));
    }
    sockets_.start("raftbus-probes");
}

std::unique_ptr<net::Session> ConversionProbes::open_session(const net::Stream& /*stream*/,
                                                             std::string_view greeting,
                                                             std::function<void()> on_output) {
    if (!greeting.starts_with("GET ") && !greeting.starts_with("HEAD")) return nullptr;
    return std::make_unique<ProbeSession>(std::move(on_output));
}

}  // namespace raftbus::etcd::member
