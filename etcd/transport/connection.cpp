// SPDX-License-Identifier: MPL-2.0
#include "etcd/transport/connection.hpp"

#include "net/tls_context.hpp"

namespace raftbus::etcd {
namespace {

// A client must finish its handshake and send its first bytes within this time.
constexpr Duration kGreetingWithin = std::chrono::seconds(60);
// No method of HTTP/1.1 begins like the preface of HTTP/2.
constexpr std::string_view kHttp2Start = "PRI ";
// A connection may read or write this many buffers before the others have their turn.
constexpr int kBuffersPerTurn = 4;

}  // namespace

Connection::Connection(int socket, SSL_CTX* tls, SessionContext context,
                       std::function<void(const std::string&)> on_complaint)
    : stream_(socket, tls),
      context_(std::move(context)),
      on_complaint_(std::move(on_complaint)),
      progress_at_(context_.translator.now()) {}

bool Connection::read() {
    std::array<char, net::Stream::kBufferBytes> buffer;
    for (int turn = 0; turn < kBuffersPerTurn; ++turn) {
        const std::ptrdiff_t size = stream_.receive(buffer);
        wants_write_ |= stream_.awaits_writable();
        if (!stream_.handshake_error().empty()) on_complaint_(stream_.handshake_error());
        if (size <= 0) return size == 0;
        if (!take({buffer.data(), static_cast<std::size_t>(size)})) return false;
        if (!stream_.tls() && size < std::ssize(buffer)) break;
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
    if (stream_.tls() && !identify()) return false;
    session_ = first_bytes_.starts_with(kHttp2Start) ? make_grpc_session(context_)
                                                     : make_json_session(context_);
    session_->receive(std::exchange(first_bytes_, {}));
    return true;
}

bool Connection::identify() {
    context_.route.user = net::common_name_of_peer(*stream_.tls());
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
        const std::ptrdiff_t size = stream_.send(std::string_view(output_).substr(written_));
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
