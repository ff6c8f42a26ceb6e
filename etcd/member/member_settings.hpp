// SPDX-License-Identifier: MPL-2.0
// member_settings: what etcd's flags say beyond the options of `raftbus node`.
#pragma once

#include "base/net/certificates.hpp"
#include "base/net/tls_context.hpp"
#include "base/program/options.hpp"
#include "bus/peers/link_options.hpp"
#include "etcd/server.hpp"

namespace raftbus::etcd::member {

// These flags count only at the first start, so they are checked only then.
struct InitialCluster {
    Setting members;  // NAME=URL,…
    std::string token;
    bool exists = false;  // The member joins a running cluster.
};

struct PeerTls {
    net::TlsFiles server, client;
    bool checks_hosts = false;  // See RelayOptions.
};

// A certificate that the member creates for itself, unless its files exist and have not expired.
struct AutomaticCertificate {
    std::string certificate, key;  // The paths of the files.
    net::CertificateRequest request;
};

struct EtcdMemberSettings {
    std::string directory, wal_directory;  // The node's own data is in a subdirectory of the first.
    InitialCluster initial;

    // The port for clients. Its listeners include those for metrics.
    ServerOptions server{.names_users = false, .member = MemberOptions()};
    std::vector<Url> peer_listeners;  // The list is not empty.
    // The listeners with TLS need it. The member also uses it to connect to such peers.
    std::optional<PeerTls> peer_tls;
    std::vector<AutomaticCertificate> automatic_certificates;
    LinkOptions link;

    // It is set with --force-new-cluster, and takes the directory of the stopped node.
    std::function<void(const std::string& data)> recover;

    bool wants_api_v2 = false;
    bool logs_to_stdout = false;
    std::vector<std::string> notes, warnings;  // The node logs them at its start.

    const MemberOptions& self() const { return server.member.value(); }

    PeerSchemes peer_schemes() const {
        return {peer_tls.has_value(), std::ranges::all_of(peer_listeners, &Url::tls),
                std::ranges::all_of(peer_listeners, &Url::is_unix)};
    }
};

}  // namespace raftbus::etcd::member
