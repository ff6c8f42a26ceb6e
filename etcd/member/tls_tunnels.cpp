// SPDX-License-Identifier: MPL-2.0
#include "etcd/member/tls_tunnels.hpp"

#include <fmt/format.h>

#include "base/program/failure.hpp"
#include "bus/open_files.hpp"

namespace raftbus::etcd::member {
namespace {

constexpr std::string_view kToolSockets[] = {SocketDirectory::kClient, SocketDirectory::kTrace};

std::string service_of(std::string_view kind) {
    return fmt::format("raftbus-{}", kind);
}

std::size_t relayed_connections_max() {
    return std::clamp<std::size_t>(open_files_limit() / 32, 32, 512);
}

bool has_own_authority(const EtcdMemberSettings& settings) {
    return !settings.peer_tls.value().server.authority.empty();
}

RelayOptions relay_options(const EtcdMemberSettings& settings, const SocketDirectory& sockets,
                           spdlog::logger& log) {
    const PeerTls& tls = settings.peer_tls.value();
    RelayOptions options{.server = tls.server,
                         .client = tls.client,
                         .checks_hosts = tls.checks_hosts,
                         .target = sockets.path_of(TlsTunnels::kPeerSocket),
                         .connections_max = relayed_connections_max(),
                         .link = settings.link};
    options.advice_on_hosts =
        "if that is a member, add the address to its certificate, or set "
        "--peer-skip-client-san-verification on all members";
    if (has_own_authority(settings))
        for (const std::string_view kind : kToolSockets)
            options.services[service_of(kind)] = sockets.path_of(kind);
    options.on_reload = [&log](const Result<bool>& reloaded) {
        if (reloaded)
            log.info("peer port: loaded new certificates");
        else
            log.warn("peer port: {}; the earlier certificates stay in use",
                     reloaded.error().message);
    };
    options.on_complaint = [&log](const std::string& text) { log.warn("peer port: {}", text); };
    return options;
}

}  // namespace

class TlsTunnels::Tunnel final : public PeerTunnel {
public:
    Tunnel(TlsTunnels& owner, NodeId peer, Relay::EntranceId entrance, std::string path)
        : owner_(owner), peer_(peer), entrance_(entrance), path_(std::move(path)) {}
    Tunnel(Tunnel&&) = delete;
    ~Tunnel() override {
        owner_.relay_.close_entrance(entrance_);
        if (owner_.serves_tools_ && peer_)
            owner_.socket_files_.post(std::bind_front(&TlsTunnels::release, &owner_, peer_));
    }

    std::string endpoint() const override { return path_.empty() ? "" : "ipc://" + path_; }
    std::uint64_t relayed_link() const override { return path_.empty() ? entrance_ : 0; }
    std::string trouble() const override { return owner_.relay_.trouble_at(entrance_); }

private:
    TlsTunnels& owner_;
    const NodeId peer_;
    const Relay::EntranceId entrance_;
    const std::string path_;  // It is empty for a link of the node.
};

TlsTunnels::TlsTunnels(const EtcdMemberSettings& settings, const SocketDirectory& sockets,
                       spdlog::logger& log)
    : sockets_(sockets),
      serves_tools_(has_own_authority(settings)),
      relay_(relay_options(settings, sockets, log)) {
    for (const etcd::Url& url : settings.peer_listeners) {
        if (!url.tls) continue;
        if (const Status bound = relay_.listen({url.address, url.path}); !bound)
            throw Failure(
                Exit::refused,
                fmt::format("cannot listen for peers on {}: {}", url.text(), bound.error().message),
                "choose another address with --listen-peer-urls");
        log.info("serving peers on {}", url.text());
    }
    if (serves_tools_) socket_files_.start("raftbus-sockets");
    or_refuse(relay_.start(*pool_));
}

// An established connection has up to two sockets, and a handshake has one.
std::uint64_t TlsTunnels::files_max() {
    return 3 * relayed_connections_max();
}

Result<std::unique_ptr<PeerTunnel>> TlsTunnels::open(NodeId peer, const PeerRoute& to_peer) {
    const Relay::Route route{
        {to_peer.address, to_peer.transport.unix_socket ? to_peer.socket_name() : ""},
        to_peer.host};
    const std::string path = peer ? "" : sockets_.path_of(fmt::format("link-{}", ++last_tunnel_));
    const auto entrance = relay_.open_entrance(path, route);
    if (!entrance) return entrance.error();
    if (serves_tools_ && peer)
        socket_files_.post([this, peer, route] { offer_to_tools(peer, route); });
    return std::unique_ptr<PeerTunnel>(std::make_unique<Tunnel>(*this, peer, *entrance, path));
}

// The tools follow the newest tunnel. A link must work even if their sockets cannot be created.
void TlsTunnels::offer_to_tools(NodeId peer, Relay::Route route) {
    ++tools_[peer].tunnels;
    auto& entrances = tools_[peer].by_kind;
    for (const std::string_view kind : kToolSockets) {
        route.service = service_of(kind);
        if (entrances.contains(kind))
            relay_.redirect(entrances[kind], route);
        else if (const auto opened = relay_.open_entrance(sockets_.path_of(peer, kind), route))
            entrances[kind] = *opened;
    }
}

void TlsTunnels::release(NodeId peer) {
    ToolEntrances& tools = tools_.at(peer);
    if (--tools.tunnels > 0) return;
    for (const auto& [kind, entrance] : tools.by_kind) relay_.close_entrance(entrance);
    tools_.erase(peer);
}

}  // namespace raftbus::etcd::member
