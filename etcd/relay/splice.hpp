// SPDX-License-Identifier: MPL-2.0
// splice: copies bytes in both directions between a TLS connection and a local end.
//
// Each direction has one buffer, and its source is not read while that buffer is full. The slower
// side therefore sets the speed. Must not know: what the bytes mean, and how sockets are polled.
#pragma once

#include <cstdint>
#include <memory>
#include <utility>

#include "base/net/stream.hpp"

namespace raftbus::etcd {

// The side of a splice that is on this machine.
class LocalEnd {
public:
    virtual ~LocalEnd() = default;

    // These two methods return the same as those of net::Stream.
    virtual std::ptrdiff_t receive(std::span<char> buffer) = 0;
    virtual std::ptrdiff_t send(std::string_view bytes) = 0;
    // True if receive() has more bytes, which no poll of socket() reports.
    virtual bool has_read_ahead() const { return false; }
    // Returns -1 if the end has no socket.
    virtual int socket() const { return -1; }
    // True if the connection must end, after the bytes that it accepts at once.
    virtual bool abandoned() const { return false; }
};

// Takes a non-blocking socket.
std::unique_ptr<LocalEnd> make_socket_end(int socket);

// No byte passes in either direction before the handshake is complete.
class Splice {
public:
    enum class Side : std::uint8_t { secure, local };

    // `connecting`: the secure side waits for the end of its connect(); otherwise its handshake is
    // complete.
    Splice(std::unique_ptr<net::Stream> secure, std::unique_ptr<LocalEnd> local, bool connecting)
        : secure_(std::move(secure)),
          local_(std::move(local)),
          phase_(connecting ? Phase::connecting : Phase::established) {}

    // Handles events of epoll, with a bounded amount of work. Returns false at the end of either
    // connection.
    bool advance(Side side, std::uint32_t events);

    // Returns the events of epoll to wait for.
    std::uint32_t awaited(Side side) const;
    // True if a side has more input, although no socket may be readable.
    bool has_backlog() const { return has_backlog_; }
    bool connecting() const { return phase_ == Phase::connecting; }
    bool established() const { return phase_ == Phase::established; }
    // True once the other side has sent data. With TLS 1.3, only that proves that it has accepted
    // this side's certificate.
    bool has_received() const { return inbound_.used; }
    // Returns why the connection has ended before it received data.
    std::string failure() const;
    int socket(Side side) const {
        return side == Side::secure ? secure_->socket() : local_->socket();
    }

private:
    enum class Phase : std::uint8_t { connecting, shaking_hands, established };

    // The bytes from `begin` to `end` wait for their destination.
    struct Buffer {
        std::unique_ptr<char[]> bytes;
        std::size_t begin = 0, end = 0;
        bool used = false;     // The source has delivered bytes.
        bool drained = false;  // The source had nothing more at the last read.
        bool ended = false;    // The source is closed.
        bool empty() const { return begin == end; }
    };

    bool establish();
    // Each source and destination is a net::Stream or a LocalEnd.
    static void fill(auto& source, Buffer& buffer);
    static bool pump(auto& source, Buffer& buffer, auto& destination);

    const std::unique_ptr<net::Stream> secure_;
    const std::unique_ptr<LocalEnd> local_;
    Phase phase_;
    Buffer inbound_, outbound_;  // The secure side is the source of the inbound bytes.
    bool has_backlog_ = false;
    std::string connect_error_;
};

}  // namespace raftbus::etcd
