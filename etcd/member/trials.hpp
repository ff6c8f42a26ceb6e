// SPDX-License-Identifier: MPL-2.0
// trials: single connections that show whether settings work. The functions block, and an error
// gives only the reason.
#pragma once

#include <string>
#include <string_view>

#include "base/net/sockets.hpp"
#include "base/net/tls_context.hpp"
#include "base/types.hpp"

namespace raftbus::etcd::member {

// Performs a handshake within this process, in which the client expects the server to be `host`.
Status try_handshake(const net::TlsFiles& server, const net::TlsFiles& client,
                     const std::string& host);

// Sends a short request to a numeric address or a Unix socket, and returns the first bytes of the
// answer. `tls` is null, or the loaded context of a client that expects the server to be `host`.
// The caller must ignore SIGPIPE.
Result<std::string> try_request(const net::SocketAddress& address, SSL_CTX* tls,
                                const std::string& host, std::string_view request,
                                Duration patience);

}  // namespace raftbus::etcd::member
