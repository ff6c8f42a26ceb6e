// SPDX-License-Identifier: MPL-2.0
// member_process: what the process of `raftbus etcd` needs around its node.
//
// Owns: the socket directory, peer TLS, and the preparation of the data directory: by conversion of
// etcd's data, as a founder, as a joiner, or by recovery. It must outlive the node.
#pragma once

#include <spdlog/logger.h>

#include "bus/config.hpp"
#include "etcd/member/member_settings.hpp"
#include "etcd/member/socket_directory.hpp"
#include "node/config/options.hpp"
#include "node/hooks.hpp"
#include "node/port.hpp"
#include "storage/log/identity.hpp"

namespace raftbus::etcd::member {

class TlsTunnels;
class UrlDialer;
struct PeerAccess;

// Returns the TCP addresses on which the member listens for its peers.
std::vector<node::ListenAddress> peer_addresses(const EtcdMemberSettings& member);

class EtcdMemberProcess {
public:
    // Completes `settings` with the node's id and sockets. Afterwards, the data directory has an
    // identity and its guard files. The constructor may wait for other members. `member` and `log`
    // must outlive this object. Throws Failure.
    EtcdMemberProcess(const EtcdMemberSettings& member, node::NodeSettings& settings,
                      spdlog::logger& log);
    ~EtcdMemberProcess();

    // Returns the hooks that make a node this member. `data` is the node's directory.
    node::NodeHooks hooks(const std::string& data) const;

private:
    // Describes the peer port to the bus.
    void configure(NodeConfig& config) const;
    // Returns the maximum number of files that this object opens.
    std::uint64_t files_max(std::size_t members) const;
    void open_peer_listeners();
    PeerAccess peer_access(const node::NodeSettings& settings) const;
    NodeId prepare_directory(const node::NodeSettings& settings) const;
    NodeId prepare_identity(const node::NodeSettings& settings) const;
    void recover(std::unique_ptr<Disk> disk, const Identity& identity,
                 const node::NodeSettings& settings) const;

    const EtcdMemberSettings& member_;
    spdlog::logger& log_;
    const SocketDirectory sockets_;
    std::unique_ptr<TlsTunnels> tunnels_;  // It is null without peer TLS.
    std::unique_ptr<UrlDialer> dialer_;
    std::string origin_;  // It is an encoded MemberOrigin.
};

}  // namespace raftbus::etcd::member
