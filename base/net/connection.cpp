// SPDX-License-Identifier: MPL-2.0
#include "base/net/connection.hpp"

#include <array>
#include <utility>

#include "base/net/sockets.hpp"

namespace raftbus::net {
namespace {

// A connection may read or write this many buffers before the others have their turn.
constexpr int kBuffersPerTurn = 4;

}  // namespace

Connection::Connection(int socket, SSL_CTX* tls, OpenSession open, Moment now, std::size_t listener)
    : stream_(std::make_unique<Stream>(socket, tls, listener)),
      open_(std::move(open)),
      progress_at_(now) {}

bool Connection::read() {
    if (only_shakes_hands_) {
        const std::ptrdiff_t result = stream_->shake_hands();
        wants_write_ = stream_->awaits_writable();
        has_shaken_hands_ = result > 0;
        return result >= 0;
    }
    std::array<char, Stream::kBufferBytes> buffer;
    // With TLS, each call returns one record, which may be short.
    constexpr std::size_t kCallsPerTurn = 64;
    std::size_t bytes = 0;
    for (std::size_t calls = 0; calls < kCallsPerTurn && bytes < kBuffersPerTurn * buffer.size();
         ++calls) {
        const std::ptrdiff_t size = stream_->receive(buffer);
        wants_write_ |= stream_->awaits_writable();
        has_input_ = size > 0 && stream_->has_read_ahead();
        if (size < 0)
            stream_->answer_plain_http(
                "HTTP/1.0 400 Bad Request\r\nContent-Type: text/plain\r\n\r\n"
                "This port requires TLS. Use https:// instead of http://.\n");
        if (size <= 0) return size == 0;
        bytes += static_cast<std::size_t>(size);
        if (!take({buffer.data(), static_cast<std::size_t>(size)})) return false;
        if (!wants_input() || (!has_input_ && size < std::ssize(buffer))) break;
    }
    return true;
}

bool Connection::admit() {
    is_admitted_ = true;
    return take({});
}

bool Connection::take(std::string_view bytes) {
    if (session_) {
        session_->receive(bytes);
        return true;
    }
    greeting_ += bytes;
    if (!is_admitted_ || greeting_.size() < kGreetingBytes) return true;
    session_ = open_(*stream_, greeting_);
    if (session_) session_->receive(std::exchange(greeting_, {}));
    return session_ != nullptr;
}

bool Connection::write(Moment now, std::string& buffer) {
    if (!session_)
        return !std::exchange(wants_write_, false) || read();  // The handshake continues.
    wants_write_ = true;
    for (int turn = 0; turn < kBuffersPerTurn; ++turn) {
        if (output_.empty()) {
            output_.swap(buffer);
            session_->produce(output_);
            progress_at_ = now;
        }
        const bool idle = output_.empty();
        if (!idle && !send_output(now)) return false;
        if (written_ < output_.size()) return true;
        output_.clear();
        written_ = 0;
        if (output_.capacity() > buffer.capacity()) output_.swap(buffer);
        std::string().swap(output_);
        if (idle) {
            wants_write_ = false;
            return !session_->ended();
        }
    }
    return true;
}

// TLS writes each record by itself, and the client would be woken for each of them.
bool Connection::send_output(Moment now) {
    constexpr std::size_t kCorkedFromBytes = 32 << 10;
    const bool corks = stream_->tls() != nullptr && output_.size() - written_ >= kCorkedFromBytes;
    if (corks) set_corked(stream_->socket(), true);
    std::ptrdiff_t size = 0;
    while (written_ < output_.size()) {
        size = stream_->send(std::string_view(output_).substr(written_));
        if (size <= 0) break;
        written_ += static_cast<std::size_t>(size);
        progress_at_ = now;
    }
    if (corks) set_corked(stream_->socket(), false);
    return size >= 0;
}

bool Connection::check_progress(Moment now, Duration stall_max) {
    const bool stalled = now - progress_at_ >= stall_max;
    if (!session_) return !stalled;
    session_->drop_stalled(now);
    return output_.empty() || !stalled;
}

}  // namespace raftbus::net
