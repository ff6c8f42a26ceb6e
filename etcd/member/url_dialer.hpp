// SPDX-License-Identifier: MPL-2.0
// url_dialer: decides from the URLs of a peer how to connect to it.
//
// A member never connects without TLS to a URL with TLS. It does try TLS at a plain URL, because
// that peer may have restarted with TLS, and can publish its new URL only once it is connected.
#pragma once

#include <map>

#include "bus/peers/dialer.hpp"
#include "etcd/member/member_settings.hpp"

namespace raftbus::etcd::member {

class TlsTunnels;

class UrlDialer final : public PeerDialer {
public:
    // Without `tunnels`, open() fails for TLS. `tunnels` must outlive this object.
    explicit UrlDialer(const EtcdMemberSettings& settings, TlsTunnels* tunnels = nullptr);

    // Notes the URLs of a member, which count until that member has published its own. No other
    // thread may use this object during the call.
    void expect(const std::vector<etcd::Url>& urls);

    std::vector<Endpoint> endpoints_of(const raftbus::Member& peer) const override;
    std::vector<PeerTransport> transports_to(const raftbus::Member& peer, const std::string& host,
                                             std::uint16_t port) const override;
    Result<std::unique_ptr<PeerTunnel>> open(NodeId peer, const PeerRoute& route) override;
    RelayLanes* lanes() override;

private:
    std::vector<etcd::Url> urls_of(const raftbus::Member& peer) const;

    const etcd::PeerSchemes schemes_;
    TlsTunnels* const tunnels_;
    std::map<std::string, std::vector<etcd::Url>> expected_;  // The keys are peer endpoints.
};

// Returns the ZeroMQ endpoint of the Unix socket at this path.
std::string ipc_endpoint(const std::string& path);

}  // namespace raftbus::etcd::member
