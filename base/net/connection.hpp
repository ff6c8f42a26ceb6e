// SPDX-License-Identifier: MPL-2.0
// connection: one client's socket, with or without TLS, and the session that its first bytes
// select.
//
// Owns: the socket, and the bytes that it has not accepted yet. Must not know: other connections.
#pragma once

#include <functional>
#include <memory>

#include "base/net/session.hpp"
#include "base/net/stream.hpp"

namespace raftbus::net {

class Connection {
public:
    // A session is opened once this many bytes have arrived.
    static constexpr std::size_t kGreetingBytes = 4;
    // Returns the session for a client that begins with these bytes, or null to close the
    // connection.
    using OpenSession =
        std::function<std::unique_ptr<Session>(const Stream&, std::string_view greeting)>;

    // Takes a non-blocking socket. `tls` is null for a port without TLS.
    Connection(int socket, SSL_CTX* tls, OpenSession open, Moment now, std::size_t listener = 0);
    // Call it before the first read().
    void make_tls_optional() { stream_->make_tls_optional(); }
    // Call it before the first read(). No session is then opened before admit().
    void require_admission() { is_admitted_ = false; }
    // Call it before the first read(). The connection then awaits its admission as soon as the TLS
    // handshake is complete, and reads nothing further.
    void only_shake_hands() { only_shakes_hands_ = true; }
    // The connection must be destroyed next.
    std::unique_ptr<Stream> release_stream() { return std::move(stream_); }
    Connection(Connection&&) = delete;

    // These four methods return false if the connection is to be destroyed.
    bool admit();
    // Reads a bounded number of bytes.
    bool read();
    // Writes a bounded number of bytes. `buffer` is an empty string whose memory the connections
    // share. A connection keeps that memory only while its socket is full.
    bool write(Moment now, std::string& buffer);
    // Gives up what has made no progress for `stall_max`. Call it regularly.
    bool check_progress(Moment now, Duration stall_max);

    // True if write() has more to do once the socket is writable.
    bool wants_write() const { return wants_write_; }
    bool wants_input() const { return session_ ? session_->wants_input() : !awaits_admission(); }
    // True if the handshake is complete, and the client waits for admit() or release_stream().
    bool awaits_admission() const {
        return has_shaken_hands_ || (!is_admitted_ && !greeting_.empty());
    }
    // True if read() has more to do, although the socket may not be readable.
    bool has_input() const { return has_input_ && wants_input(); }
    bool committed() const { return session_ && session_->committed(); }
    const Stream& stream() const { return *stream_; }

private:
    bool take(std::string_view bytes);
    bool send_output(Moment now);

    std::unique_ptr<Stream> stream_;
    const OpenSession open_;
    std::string greeting_;              // The first bytes are kept until they show the protocol.
    std::unique_ptr<Session> session_;  // It is null until then.
    std::string output_;
    std::size_t written_ = 0;  // The bytes of output_ that the socket has accepted.
    bool is_admitted_ = true;
    bool only_shakes_hands_ = false;
    bool has_shaken_hands_ = false;  // It is set only after only_shake_hands().
    bool wants_write_ = false;
    bool has_input_ = false;  // TLS has read ahead of the last record that it has returned.
    Moment progress_at_;      // When the socket was accepted, or last took or got output.
};

}  // namespace raftbus::net
