// SPDX-License-Identifier: MPL-2.0
// stream: a non-blocking socket, with or without TLS.
//
// Owns: the socket and the TLS handshake. Must not know: what the bytes mean.
#pragma once

#include <openssl/types.h>

#include <span>
#include <string>
#include <string_view>

namespace raftbus::net {

class Stream {
public:
    // This size exceeds a TLS record.
    static constexpr std::size_t kBufferBytes = 64 << 10;

    // Takes the socket. `tls` is null for a port without TLS.
    // `listener` is the number of the address that has accepted the socket.
    Stream(int socket, SSL_CTX* tls, std::size_t listener = 0);
    Stream(Stream&&) = delete;
    ~Stream();

    // Makes this side the TLS client, which offers `protocol` unless that is empty.
    void act_as_client(const std::string& host, const std::string& protocol);
    // Lets the client's first byte decide whether the stream uses TLS.
    void make_tls_optional() { tls_undecided_ = tls_ != nullptr; }
    // Returns 1 once the handshake is complete, and otherwise the same as receive(). Without this
    // call, the first transfers perform the handshake.
    std::ptrdiff_t shake_hands();

    // These two methods return the number of bytes, 0 if the socket would block, or -1 at its end.
    std::ptrdiff_t receive(std::span<char> buffer);
    std::ptrdiff_t send(std::string_view bytes);

    // Sends this text without TLS if the handshake has failed because the peer sent plain HTTP.
    void answer_plain_http(std::string_view response);

    // True if the last call has blocked because the socket was not writable. With TLS, receive()
    // can block for that reason too.
    bool awaits_writable() const { return awaits_writable_; }
    // Returns why the TLS handshake has failed, or the empty string.
    const std::string& handshake_error() const { return handshake_error_; }
    // With TLS, returns the peer's address and the subject of its certificate, for the log.
    std::string peer() const;
    // With TLS over TCP, returns the address that an accepted connection comes from.
    const std::string& address() const { return address_; }
    bool is_unix() const;
    // Returns the protocol that the handshake has selected, or the empty string.
    std::string_view protocol() const;
    // True if TLS has read bytes ahead, which a poll of the socket does not report.
    bool has_read_ahead() const;
    std::size_t listener() const { return listener_; }
    int socket() const { return socket_; }
    // Returns null without TLS.
    const SSL* tls() const { return tls_; }

private:
    std::ptrdiff_t after_tls_call(int result);
    std::ptrdiff_t decide_on_tls();

    const int socket_;
    SSL* tls_;
    const std::size_t listener_;
    bool tls_undecided_ = false;  // TLS is optional, and the client has sent nothing yet.
    bool awaits_writable_ = false;
    bool has_received_ = false;   // The stream has received bytes of the application.
    bool is_plain_http_ = false;  // The peer has sent an HTTP request instead of a handshake.
    std::string handshake_error_;
    std::string address_, subject_;  // They describe the peer of a TLS connection.
};

}  // namespace raftbus::net
