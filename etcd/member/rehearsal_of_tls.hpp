// SPDX-License-Identifier: MPL-2.0
// rehearsal_of_tls: tries a member's certificates in each role, with handshakes within the process.
#pragma once

#include "etcd/member/findings.hpp"
#include "etcd/member/member_settings.hpp"

namespace raftbus::etcd::member {

void rehearse_client_tls(const EtcdMemberSettings& member, Findings& findings);

// Returns false if the files for the peers cannot be loaded.
bool rehearse_peer_files(const EtcdMemberSettings& member, Findings& findings);

// Connects the member to itself at its peer URL, as a peer with the same flags would. Returns
// false if that handshake fails.
bool rehearse_peer_handshake(const EtcdMemberSettings& member, const etcd::Url& url, bool has_peers,
                             Findings& findings);

// Returns true if the member creates these files itself, so that they need not exist yet.
bool is_automatic_certificate(const EtcdMemberSettings& member, const net::TlsFiles& files);

}  // namespace raftbus::etcd::member
