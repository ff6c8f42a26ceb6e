// SPDX-License-Identifier: MPL-2.0
#include "etcd/member/url_dialer.hpp"

#include <algorithm>

#include "etcd/member/first_start.hpp"
#include "etcd/member/tls_tunnels.hpp"

namespace raftbus::etcd::member {
namespace {

// ZeroMQ connects to a plain Unix socket by itself.
class PeerSocket final : public PeerTunnel {
public:
    explicit PeerSocket(std::string path) : path_(std::move(path)) {}
    std::string endpoint() const override { return ipc_endpoint(path_); }
    std::string trouble() const override { return {}; }

private:
    const std::string path_;
};

// The flag --initial-cluster often stays unchanged when a cluster moves to TLS.
bool is_outdated(const UrlsByName& members, const EtcdMemberSettings& settings) {
    const auto own = members.find(settings.self().name);
    return own == members.end() ||
           (settings.peer_schemes().tls_only && !std::ranges::all_of(own->second, &etcd::Url::tls));
}

}  // namespace

UrlDialer::UrlDialer(const EtcdMemberSettings& settings, TlsTunnels* tunnels)
    : schemes_(settings.peer_schemes()), tunnels_(tunnels) {
    CHECK(schemes_.has_certificate || tunnels == nullptr);
    const UrlsByName members = initial_members_if_valid(settings);
    if (is_outdated(members, settings)) return;
    for (const auto& [name, urls] : members) expect(urls);
}

void UrlDialer::expect(const std::vector<etcd::Url>& urls) {
    std::vector<etcd::Url>& known = expected_[urls.front().peer_endpoint()];
    if (known.empty() || known.front() != urls.front()) known = urls;
}

std::vector<etcd::Url> UrlDialer::urls_of(const raftbus::Member& peer) const {
    const auto published = etcd::parse_urls(peer.labels.peer_urls, etcd::UrlUse::advertise);
    if (published && std::ranges::contains(*published, peer.peer, &etcd::Url::peer_endpoint))
        return *published;
    if (const auto found = expected_.find(peer.peer); found != expected_.end())
        return found->second;
    const Result<Endpoint> endpoint = parse_endpoint(peer.peer);
    if (!endpoint) return {};
    return {schemes_.url_at(*endpoint)};
}

std::vector<Endpoint> UrlDialer::endpoints_of(const raftbus::Member& peer) const {
    std::vector<Endpoint> endpoints;
    for (const etcd::Url& url : urls_of(peer))
        if (url.is_reachable()) endpoints.push_back(url.address);
    return endpoints;
}

std::vector<PeerTransport> UrlDialer::transports_to(const raftbus::Member& peer,
                                                    const std::string& host,
                                                    std::uint16_t port) const {
    std::vector<etcd::Url> urls = urls_of(peer);
    const auto is_elsewhere = [&](const etcd::Url& url) {
        return url.address.host != host || url.address.port != port;
    };
    // All URLs count for an endpoint that the peer has left, or has not published yet.
    if (!std::ranges::all_of(urls, is_elsewhere)) std::erase_if(urls, is_elsewhere);
    const bool unix_socket = std::ranges::all_of(urls, &etcd::Url::is_unix);
    const PeerTransport plain{false, unix_socket}, secure{true, unix_socket};
    const bool needs_tls = !urls.empty() && std::ranges::all_of(urls, &etcd::Url::tls);
    if (!schemes_.has_certificate) return {needs_tls ? secure : plain};
    if (urls.empty() || std::ranges::any_of(urls, &etcd::Url::tls)) return {secure};
    if (schemes_.tls_only) return {secure, plain};
    return {plain, secure};
}

Result<std::unique_ptr<PeerTunnel>> UrlDialer::open(NodeId peer, const PeerRoute& route) {
    if (route.transport.tls && tunnels_ == nullptr)
        return Error{
            "its URL has TLS, but this member has no peer certificate; set --peer-cert-file and "
            "--peer-key-file, or correct the URL with etcdctl member update"};
    if (route.transport.tls) return tunnels_->open(peer, route);
    if (!route.transport.unix_socket) return std::unique_ptr<PeerTunnel>();
    return std::unique_ptr<PeerTunnel>(std::make_unique<PeerSocket>(route.socket_name()));
}

RelayLanes* UrlDialer::lanes() {
    return tunnels_ ? &tunnels_->lanes() : nullptr;
}

// ZeroMQ gives a special meaning to a path that begins with @ or *.
std::string ipc_endpoint(const std::string& path) {
    return (path.starts_with('/') ? "ipc://" : "ipc://./") + path;
}

}  // namespace raftbus::etcd::member
