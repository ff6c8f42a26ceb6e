// SPDX-License-Identifier: MPL-2.0
// connection: one client's socket, with or without TLS, and the session that its first bytes
// select.
//
// Owns: the socket, and the bytes that it has not accepted yet. Must not know: other connections.
#pragma once

#include "etcd/transport/session.hpp"
#include "net/stream.hpp"

namespace raftbus::etcd {

class Connection {
public:
    // Takes a non-blocking socket. `tls` is null for a port without TLS. `on_complaint` is told why
    // a handshake has failed.
    Connection(int socket, SSL_CTX* tls, SessionContext context,
               std::function<void(const std::string&)> on_complaint);
    Connection(Connection&&) = delete;

    // These three methods return false if the connection is to be destroyed.
    // Reads a bounded number of bytes.
    bool read();
    // Writes a bounded number of bytes.
    bool write();
    // Gives up what has stalled. Call it regularly.
    bool check_progress();

    // True if write() has more to do once the socket is writable.
    bool wants_write() const { return wants_write_; }
    int socket() const { return stream_.socket(); }

private:
    bool take(std::string_view bytes);
    bool identify();

    net::Stream stream_;
    SessionContext context_;
    const std::function<void(const std::string&)> on_complaint_;
    std::string first_bytes_;           // They are kept until they show the protocol.
    std::unique_ptr<Session> session_;  // It is null until then.
    std::string output_;
    std::size_t written_ = 0;  // The bytes of output_ that the socket has accepted.
    bool wants_write_ = false;
    Moment progress_at_;  // When the socket was accepted, or last took output.
};

}  // namespace raftbus::etcd
