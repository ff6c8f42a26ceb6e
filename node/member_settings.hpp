// SPDX-License-Identifier: MPL-2.0
// member_settings: what etcd's flags say beyond the options of `raftbus node`.
#pragma once

#include "bus/peers/link_options.hpp"
#include "etcd/auth/tokens.hpp"
#include "etcd/listen_url.hpp"
#include "etcd/translator/auto_compaction.hpp"
#include "etcd/translator/member_startup.hpp"
#include "net/certificates.hpp"
#include "net/tls_context.hpp"
#include "node/host/log_rotation.hpp"
#include "toolkit/options.hpp"

namespace raftbus::cli {

// These flags count only at the first start, so they are checked only then.
struct InitialCluster {
    Setting members;  // NAME=URL,…
    std::string token;
    bool exists = false;  // The member joins a running cluster.
};

struct PeerTls {
    net::TlsFiles server, client;
    bool checks_hosts = false;  // See net::RelayOptions.
};

// A certificate that the member creates for itself, unless its files exist and have not expired.
struct AutomaticCertificate {
    std::string certificate, key;  // The paths of the files.
    net::CertificateRequest request;
};

struct EtcdMemberSettings {
    etcd::MemberOptions self;
    std::string directory, wal_directory;  // The node's own data is in a subdirectory of the first.
    InitialCluster initial;

    std::vector<etcd::ListenUrl> client_listeners;  // They include those for metrics.
    std::optional<net::TlsFiles> client_tls;
    bool client_cert_auth = false;
    std::vector<etcd::Url> peer_listeners;  // The list is not empty.
    // The listeners with TLS need it. The member also uses it to connect to such peers.
    std::optional<PeerTls> peer_tls;
    std::vector<AutomaticCertificate> automatic_certificates;
    LinkOptions link;

    std::size_t request_bytes_max = 0, txn_ops_max = 0;
    std::uint64_t connections_max = 0;
    std::uint32_t streams_max = 0;
    std::optional<Duration> progress_interval;
    etcd::Retention retention;
    etcd::Tokens::Expiry token_expiry = etcd::Tokens::Expiry::after_last_use;
    // It is set with --force-new-cluster, and takes the directory of the stopped node.
    std::function<void(const std::string& data)> recover;

    bool wants_api_v2 = false;
    bool logs_to_stdout = false;
    std::optional<LogRotation> log_rotation;
    std::vector<std::string> notes, warnings;  // The node logs them at its start.

    etcd::PeerSchemes peer_schemes() const {
        return {peer_tls.has_value(), std::ranges::all_of(peer_listeners, &etcd::Url::tls),
                std::ranges::all_of(peer_listeners, &etcd::Url::is_unix)};
    }
};

}  // namespace raftbus::cli
