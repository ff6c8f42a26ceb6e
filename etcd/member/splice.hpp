// SPDX-License-Identifier: MPL-2.0
// splice: copies bytes in both directions between a TLS connection and a local socket.
//
// Each direction has one buffer, and its source is not read while that buffer is full. The slower
// side therefore sets the speed. Must not know: what the bytes mean, and how sockets are polled.
#pragma once

#include <cstdint>
#include <memory>
#include <utility>

#include "base/net/stream.hpp"

namespace raftbus::etcd::member {

// No byte passes in either direction before the handshake is complete.
class Splice {
public:
    enum class Side : std::uint8_t { secure, local };

    // Takes the local socket. `connecting`: the secure side waits for the end of its connect();
    // otherwise its handshake is complete.
    Splice(std::unique_ptr<net::Stream> secure, int local, bool connecting)
        : secure_(std::move(secure)),
          local_(local, nullptr),
          phase_(connecting ? Phase::connecting : Phase::established) {}

    // Handles events of epoll, with a bounded amount of work. Returns false at the end of either
    // connection.
    bool advance(Side side, std::uint32_t events);

    // Returns the events of epoll to wait for.
    std::uint32_t awaited(Side side) const;
    // True if the secure side has more input, although its socket may not be readable.
    bool has_backlog() const { return has_backlog_; }
    bool connecting() const { return phase_ == Phase::connecting; }
    bool established() const { return phase_ == Phase::established; }
    // True once the other side has sent data. With TLS 1.3, only that proves that it has accepted
    // this side's certificate.
    bool has_received() const { return inbound_.used; }
    // Returns why the connection has ended before it received data.
    std::string failure() const;
    int socket(Side side) const { return (side == Side::secure ? *secure_ : local_).socket(); }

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
    static void fill(net::Stream& source, Buffer& buffer);
    static bool pump(net::Stream& source, Buffer& buffer, net::Stream& destination);

    const std::unique_ptr<net::Stream> secure_;
    net::Stream local_;
    Phase phase_;
    Buffer inbound_, outbound_;  // The secure side is the source of the inbound bytes.
    bool has_backlog_ = false;
    std::string connect_error_;
};

}  // namespace raftbus::etcd::member
