// SPDX-License-Identifier: MPL-2.0
#include "etcd/relay/splice.hpp"

#include <sys/epoll.h>

#include "base/net/sockets.hpp"

namespace raftbus::etcd {
namespace {

class SocketEnd final : public LocalEnd {
public:
    explicit SocketEnd(int socket) : stream_(socket, nullptr) {}

    std::ptrdiff_t receive(std::span<char> buffer) override { return stream_.receive(buffer); }
    std::ptrdiff_t send(std::string_view bytes) override { return stream_.send(bytes); }
    int socket() const override { return stream_.socket(); }

private:
    net::Stream stream_;
};

}  // namespace

std::unique_ptr<LocalEnd> make_socket_end(int socket) {
    return std::make_unique<SocketEnd>(socket);
}

// Reads until the source has nothing more. To learn that from a read that fails would cost one more
// system call for each message.
void Splice::fill(auto& source, Buffer& buffer) {
    if (!buffer.bytes)
        buffer.bytes = std::make_unique_for_overwrite<char[]>(net::Stream::kBufferBytes);
    buffer.begin = buffer.end = 0;
    buffer.drained = false;
    while (!buffer.drained && buffer.end < net::Stream::kBufferBytes) {
        const std::span room(&buffer.bytes[buffer.end], net::Stream::kBufferBytes - buffer.end);
        const std::ptrdiff_t size = source.receive(room);
        buffer.ended = size < 0;
        buffer.drained = size <= 0 || (size < std::ssize(room) && !source.has_read_ahead());
        if (size <= 0) return;
        buffer.end += static_cast<std::size_t>(size);
        buffer.used = true;
    }
}

bool Splice::pump(auto& source, Buffer& buffer, auto& destination) {
    constexpr int kBuffersPerTurn = 4;
    for (int turn = 0; turn < kBuffersPerTurn; ++turn) {
        const bool fills = buffer.empty();
        if (fills) fill(source, buffer);
        while (!buffer.empty()) {
            const std::ptrdiff_t size =
                destination.send({&buffer.bytes[buffer.begin], buffer.end - buffer.begin});
            if (size <= 0) return size == 0;
            buffer.begin += static_cast<std::size_t>(size);
        }
        if (buffer.ended) return false;
        if (fills && buffer.drained) break;
    }
    return true;
}

bool Splice::advance(Side side, std::uint32_t events) {
    const bool broken = (events & (EPOLLERR | EPOLLHUP)) != 0;
    if (!established())
        return !local_->abandoned() && (side == Side::secure ? establish() : !broken);
    const bool writable = (events & EPOLLOUT) != 0;
    // A socket that is not read would report its end again in every turn.
    if (broken && !(side == Side::secure ? inbound_ : outbound_).empty()) return false;
    if ((side == Side::secure || writable) && !pump(*secure_, inbound_, *local_)) return false;
    const bool has_output = side == Side::local || writable || local_->has_read_ahead();
    if (has_output && !pump(*local_, outbound_, *secure_)) return false;
    has_backlog_ =
        (inbound_.empty() && !inbound_.drained) || (outbound_.empty() && local_->has_read_ahead());
    return !local_->abandoned();
}

bool Splice::establish() {
    if (phase_ == Phase::connecting) {
        connect_error_ = net::connect_error(secure_->socket());
        if (!connect_error_.empty()) return false;
        phase_ = Phase::shaking_hands;
    }
    const std::ptrdiff_t result = secure_->shake_hands();
    if (result <= 0) return result == 0;
    phase_ = Phase::established;
    has_backlog_ = true;  // Data may have arrived together with the end of the handshake.
    return true;
}

std::uint32_t Splice::awaited(Side side) const {
    constexpr std::uint32_t kIn = EPOLLIN, kOut = EPOLLOUT;
    if (!established() && side == Side::local) return 0;
    if (!established())
        return phase_ == Phase::connecting || secure_->awaits_writable() ? kOut : kIn;
    if (side == Side::local) return (outbound_.empty() ? kIn : 0) | (inbound_.empty() ? 0 : kOut);
    return (inbound_.empty() ? kIn : 0) |
           (outbound_.empty() && !secure_->awaits_writable() ? 0 : kOut);
}

std::string Splice::failure() const {
    if (!connect_error_.empty()) return connect_error_;
    if (!secure_->handshake_error().empty())
        return "the TLS handshake has failed: " + secure_->handshake_error();
    switch (phase_) {
        case Phase::connecting:
            return "no answer: the host is down or unreachable";
        case Phase::shaking_hands:
            return "the TLS handshake does not complete: the peer is unresponsive, or has no TLS";
        case Phase::established:
            break;
    }
    return "the peer closes the connection: it is starting, or rejects this node's certificate";
}

}  // namespace raftbus::etcd
