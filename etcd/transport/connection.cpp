// SPDX-License-Identifier: MPL-2.0
#include "etcd/transport/connection.hpp"

#include <openssl/err.h>
#include <openssl/ssl.h>
#include <sys/socket.h>
#include <unistd.h>

#include "etcd/tls/server_context.hpp"

namespace raftbus::etcd {
namespace {

// A client must finish its handshake and send its first bytes within this time.
constexpr Duration kGreetingWithin = std::chrono::seconds(60);
// No method of HTTP/1.1 begins like the preface of HTTP/2.
constexpr std::string_view kHttp2Start = "PRI ";
// A connection may read or write this many buffers before the others have their turn.
constexpr int kBuffersPerTurn = 4;

std::ptrdiff_t after_system_error() {
    return errno == EAGAIN || errno == EINTR ? 0 : -1;
}

}  // namespace

Connection::Connection(int socket, SSL_CTX* tls, SessionContext context,
                       std::function<void(const std::string&)> on_complaint)
    : socket_(socket),
      tls_(tls ? SSL_new(tls) : nullptr),
      context_(std::move(context)),
      on_complaint_(std::move(on_complaint)),
      progress_at_(context_.translator.now()) {
    if (!tls) return;
    if (!tls_ || SSL_set_fd(tls_, socket) != 1) throw std::bad_alloc();
    SSL_set_accept_state(tls_);
}

Connection::~Connection() {
    session_.reset();
    if (tls_ && SSL_is_init_finished(tls_)) SSL_shutdown(tls_);
    SSL_free(tls_);
    ::close(socket_);
}

std::ptrdiff_t Connection::after_tls_error(int result) {
    const int error = SSL_get_error(tls_, result);
    if (error == SSL_ERROR_WANT_WRITE) wants_write_ = true;
    if (error == SSL_ERROR_WANT_READ || error == SSL_ERROR_WANT_WRITE) return 0;
    if (error == SSL_ERROR_SSL && !session_) {
        const long verified = SSL_get_verify_result(tls_);
        on_complaint_(verified == X509_V_OK ? tls_error_text()
                                            : X509_verify_cert_error_string(verified));
    }
    SSL_set_quiet_shutdown(tls_, 1);
    return -1;
}

std::ptrdiff_t Connection::receive_some(std::span<char> buffer) {
    if (tls_) {
        ERR_clear_error();
        const int size = SSL_read(tls_, buffer.data(), static_cast<int>(buffer.size()));
        return size > 0 ? size : after_tls_error(size);
    }
    const ssize_t size = ::recv(socket_, buffer.data(), buffer.size(), 0);
    return size > 0 ? size : size == 0 ? -1 : after_system_error();
}

std::ptrdiff_t Connection::send_some(std::string_view bytes) {
    if (tls_) {
        ERR_clear_error();
        const int size = SSL_write(tls_, bytes.data(), static_cast<int>(bytes.size()));
        return size > 0 ? size : after_tls_error(size);
    }
    const ssize_t size = ::send(socket_, bytes.data(), bytes.size(), MSG_NOSIGNAL);
    return size >= 0 ? size : after_system_error();
}

// The buffer is larger than a TLS record, so OpenSSL keeps no bytes that epoll does not know of.
bool Connection::read() {
    std::array<char, 64 << 10> buffer;
    for (int turn = 0; turn < kBuffersPerTurn; ++turn) {
        const std::ptrdiff_t size = receive_some(buffer);
        if (size <= 0) return size == 0;
        if (!take({buffer.data(), static_cast<std::size_t>(size)})) return false;
        if (!tls_ && size < std::ssize(buffer)) break;
    }
    return true;
}

bool Connection::take(std::string_view bytes) {
    if (session_) {
        session_->receive(bytes);
        return true;
    }
    first_bytes_ += bytes;
    if (first_bytes_.size() < kHttp2Start.size()) return true;
    if (tls_ && !identify()) return false;
    session_ = first_bytes_.starts_with(kHttp2Start) ? make_grpc_session(context_)
                                                     : make_json_session(context_);
    session_->receive(std::exchange(first_bytes_, {}));
    return true;
}

bool Connection::identify() {
    context_.route.user = common_name_of_peer(*tls_);
    if (context_.route.user.empty())
        on_complaint_("the certificate must have exactly one common name");
    return !context_.route.user.empty();
}

bool Connection::write() {
    if (!session_)
        return !std::exchange(wants_write_, false) || read();  // The handshake continues.
    wants_write_ = true;
    for (int turn = 0; turn < kBuffersPerTurn;) {
        if (written_ == output_.size()) {
            output_.clear();
            written_ = 0;
            session_->produce(output_);
            progress_at_ = context_.translator.now();
            ++turn;
        }
        if (output_.empty()) {
            constexpr std::size_t kIdleBytesMax = 32 << 10;
            if (output_.capacity() > kIdleBytesMax) std::string().swap(output_);
            wants_write_ = false;
            return !session_->ended();
        }
        const std::ptrdiff_t size = send_some(std::string_view(output_).substr(written_));
        if (size <= 0) return size == 0;
        written_ += static_cast<std::size_t>(size);
    }
    return true;
}

bool Connection::check_progress() {
    const Duration waited = context_.translator.now() - progress_at_;
    if (!session_) return waited < kGreetingWithin;
    session_->drop_stalled();
    return written_ == output_.size() || waited < kStallMax;
}

}  // namespace raftbus::etcd
