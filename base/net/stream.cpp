// SPDX-License-Identifier: MPL-2.0
#include "base/net/stream.hpp"

#include <netdb.h>
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <sys/socket.h>
#include <unistd.h>

#include <array>
#include <utility>

#include "base/net/tls_context.hpp"

namespace raftbus::net {
namespace {

std::ptrdiff_t after_system_error() {
    return errno == EAGAIN || errno == EINTR ? 0 : -1;
}

std::string address_of_peer(int socket) {
    sockaddr_storage storage{};
    auto* const address = reinterpret_cast<sockaddr*>(&storage);
    socklen_t size = sizeof storage;
    std::array<char, NI_MAXHOST> host{};
    if (::getpeername(socket, address, &size) != 0 ||
        ::getnameinfo(address, size, host.data(), host.size(), nullptr, 0, NI_NUMERICHOST) != 0)
        return "an unknown address";
    constexpr std::string_view kMappedIpv4 = "::ffff:";
    const std::string text = host.data();
    const bool is_ipv4 = text.starts_with(kMappedIpv4) && text.contains('.');
    return is_ipv4 ? text.substr(kMappedIpv4.size()) : text;
}

}  // namespace

Stream::Stream(int socket, SSL_CTX* tls, std::size_t listener)
    : socket_(socket), tls_(tls ? SSL_new(tls) : nullptr), listener_(listener) {
    if (!tls) return;
    if (!tls_ || SSL_set_fd(tls_, socket) != 1) throw std::bad_alloc();
    SSL_set_accept_state(tls_);
    address_ = address_of_peer(socket);
    record_peer_subject(*tls_, subject_);
}

void Stream::act_as_client(const std::string& host, const std::string& protocol) {
    SSL_set_connect_state(tls_);
    expect_host(*tls_, host);
    if (protocol.empty()) return;
    const std::string list = static_cast<char>(protocol.size()) + protocol;
    SSL_set_alpn_protos(tls_, reinterpret_cast<const unsigned char*>(list.data()),
                        static_cast<unsigned>(list.size()));
}

std::ptrdiff_t Stream::shake_hands() {
    ERR_clear_error();
    return after_tls_call(SSL_do_handshake(tls_));
}

std::string_view Stream::protocol() const {
    const unsigned char* name = nullptr;
    unsigned size = 0;
    if (tls_) SSL_get0_alpn_selected(tls_, &name, &size);
    return {reinterpret_cast<const char*>(name), size};
}

bool Stream::has_read_ahead() const {
    return tls_ != nullptr && SSL_has_pending(tls_) == 1;
}

bool Stream::is_unix() const {
    int family = 0;
    socklen_t size = sizeof family;
    return ::getsockopt(socket_, SOL_SOCKET, SO_DOMAIN, &family, &size) == 0 && family == AF_UNIX;
}

std::string Stream::peer() const {
    return subject_.empty() ? address_ : address_ + " (" + subject_ + ")";
}

Stream::~Stream() {
    if (tls_ && SSL_is_init_finished(tls_)) SSL_shutdown(tls_);
    SSL_free(tls_);
    ::close(socket_);
}

std::ptrdiff_t Stream::after_tls_call(int result) {
    const int error = SSL_get_error(tls_, result);
    awaits_writable_ = error == SSL_ERROR_WANT_WRITE;
    if (result > 0) return result;
    if (error == SSL_ERROR_WANT_READ || error == SSL_ERROR_WANT_WRITE) return 0;
    if (error == SSL_ERROR_SSL && !has_received_) {
        is_plain_http_ = ERR_GET_REASON(ERR_peek_error()) == SSL_R_HTTP_REQUEST;
        const long verified = SSL_get_verify_result(tls_);
        handshake_error_ =
            verified == X509_V_OK ? tls_error_text() : X509_verify_cert_error_string(verified);
        if (verified == X509_V_ERR_UNHANDLED_CRITICAL_EXTENSION ||
            verified == X509_V_ERR_UNSUPPORTED_SIGNATURE_ALGORITHM ||
            verified == X509_V_ERR_INVALID_CA)
            handshake_error_ += "; reissue the certificate or its authority";
        if (verified == X509_V_ERR_UNABLE_TO_GET_CRL)
            handshake_error_ =
                "the file with the revocation list is missing or damaged, so every certificate is "
                "refused until it is replaced";
    }
    SSL_set_quiet_shutdown(tls_, 1);
    return -1;
}

// Returns the same as receive(), but consumes nothing.
std::ptrdiff_t Stream::decide_on_tls() {
    constexpr char kHandshakeRecord = 0x16;
    char first = 0;
    const ssize_t size = ::recv(socket_, &first, 1, MSG_PEEK);
    if (size <= 0) return size == 0 ? -1 : after_system_error();
    tls_undecided_ = false;
    if (first != kHandshakeRecord) SSL_free(std::exchange(tls_, nullptr));
    return size;
}

std::ptrdiff_t Stream::receive(std::span<char> buffer) {
    if (tls_undecided_)
        if (const std::ptrdiff_t size = decide_on_tls(); size <= 0) return size;
    if (tls_) {
        ERR_clear_error();
        const int size = SSL_read(tls_, buffer.data(), static_cast<int>(buffer.size()));
        has_received_ |= size > 0;
        return after_tls_call(size);
    }
    awaits_writable_ = false;
    const ssize_t size = ::recv(socket_, buffer.data(), buffer.size(), 0);
    return size > 0 ? size : size == 0 ? -1 : after_system_error();
}

std::ptrdiff_t Stream::send(std::string_view bytes) {
    if (tls_) {
        ERR_clear_error();
        return after_tls_call(SSL_write(tls_, bytes.data(), static_cast<int>(bytes.size())));
    }
    const ssize_t size = ::send(socket_, bytes.data(), bytes.size(), MSG_NOSIGNAL);
    awaits_writable_ = size < 0;
    return size >= 0 ? size : after_system_error();
}

void Stream::answer_plain_http(std::string_view response) {
    if (!is_plain_http_) return;
    // Closing a socket with unread bytes resets the connection, which can discard the response.
    std::array<char, kBufferBytes> unread;
    ::recv(socket_, unread.data(), unread.size(), 0);
    ::send(socket_, response.data(), response.size(), MSG_NOSIGNAL);
}

}  // namespace raftbus::net
