// SPDX-License-Identifier: MPL-2.0
// tls_tunnels: TLS on the peer URLs. A relay carries the links between the nodes.
//
// While a peer has a tunnel, the socket directory also has that peer's client and trace sockets, so
// that the tools see the whole cluster from any member. These sockets need no password, so they
// are relayed only with an authority of the cluster's own.
#pragma once

#include <spdlog/logger.h>

#include <atomic>

#include "base/os/task_threads.hpp"
#include "bus/peers/dialer.hpp"
#include "etcd/member/member_settings.hpp"
#include "etcd/member/socket_directory.hpp"
#include "etcd/relay/relay.hpp"

namespace raftbus::etcd::member {

class TlsTunnels {
public:
    // The name of the socket at which a member answers its peers until its node runs.
    static constexpr std::string_view kPeerSocket = "peers";

    // Loads the certificates, and listens on the peer URLs with TLS. The last two arguments must
    // outlive this object, which must outlive its tunnels. Throws Failure{refused}.
    TlsTunnels(const EtcdMemberSettings& settings, const SocketDirectory& sockets,
               spdlog::logger& log);
    TlsTunnels(TlsTunnels&&) = delete;
    ~TlsTunnels() { socket_files_.finish(); }

    // A tunnel to node 0 has a Unix socket, and none for the tools.
    Result<std::unique_ptr<PeerTunnel>> open(NodeId peer, const PeerRoute& to_peer);
    const net::TlsContext& tls() const { return relay_.tls(); }
    // The node needs the relay's lanes, and should share its threads.
    RelayLanes& lanes() { return relay_.lanes(); }
    const std::shared_ptr<StrandPool>& pool() const { return pool_; }
    // Returns the maximum number of files that the relay opens, besides those of the members.
    static std::uint64_t files_max();

private:
    class Tunnel;
    // The entrances for the tools to one peer.
    struct ToolEntrances {
        std::map<std::string_view, Relay::EntranceId> by_kind;
        std::size_t tunnels = 0;  // They are closed with the last of these tunnels.
    };

    void offer_to_tools(NodeId peer, Relay::Route route);
    void release(NodeId peer);

    const SocketDirectory& sockets_;
    const bool serves_tools_;
    const std::shared_ptr<StrandPool> pool_ = std::make_shared<StrandPool>();
    Relay relay_;
    std::atomic<std::uint64_t> last_tunnel_ = 0;
    // The node's main strand opens and closes tunnels, and must not wait for the disk. This thread
    // therefore creates and removes the sockets for the tools, and only it uses `tools_`.
    std::map<NodeId, ToolEntrances> tools_;
    TaskThreads socket_files_;
};

}  // namespace raftbus::etcd::member
