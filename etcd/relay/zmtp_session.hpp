// SPDX-License-Identifier: MPL-2.0
// zmtp_session: one end of a connection in ZeroMQ's wire protocol, ZMTP 3.1 with the mechanism NULL
// (rfc.zeromq.org/spec/37). The other end may be a socket of libzmq.
//
// Owns: the handshake, the framing, and the answers to PING. It has no socket and no clock.
// Must not know: what the messages mean.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <span>
#include <string>
#include <string_view>

#include "bus/client_port/frame_scanner.hpp"
#include "bus/frames.hpp"

namespace raftbus::etcd {

// Invariants: no message passes in either direction before the other end's READY, and a command
// never interrupts a message.
class ZmtpSession {
public:
    enum class Role : std::uint8_t { dealer, router };
    struct Limits {
        FrameLimits message;            // A larger incoming message is a violation,
        std::uint64_t frame_bytes_max;  // and so is a larger frame.
        std::size_t messages_waiting_max;
    };
    struct Handlers {
        std::function<void()> on_ready;           // The handshake is complete.
        std::function<void(Frames&)> on_message;  // It may take the frames.
    };

    ZmtpSession(Role role, Limits limits, Handlers handlers);
    ZmtpSession(ZmtpSession&&) = delete;

    // Takes the next bytes of the other end, which may be any bytes. Returns false if they violate
    // the protocol or a limit; the connection must then end.
    bool receive(std::string_view bytes);
    // Moves the next bytes for the other end to `room`, and returns their number.
    std::size_t produce(std::span<char> room);
    bool has_output() const;

    bool ready() const { return ready_; }
    // Queues a message as a ROUTER has received it, so frame 0 is not sent. Returns false, and
    // drops the message, before the handshake is complete or while too many messages wait.
    bool send(Frames message);
    // Asks the other end for a sign of life. The session must be ready.
    void ping();

private:
    bool take_greeting(std::string_view& bytes);
    bool begin_frame();
    bool end_frame();
    bool take_command(std::string_view command);
    void queue_command(std::string_view name, std::string_view data);
    bool next_piece();

    const Limits limits_;
    const Handlers handlers_;
    bool ready_ = false;

    std::string greeting_;  // The part of the other end's greeting that has arrived.
    FrameScanner scanner_;
    Frames incoming_;                   // The frames of the message that is arriving.
    std::uint64_t incoming_bytes_ = 0;  // Their size.
    bool in_frame_ = false;             // The last of them is incomplete.

    std::string commands_;  // These bytes leave before the next message.
    std::deque<Frames> waiting_;
    Frames outgoing_;             // The message that is leaving,
    std::size_t next_frame_ = 0;  // and its first frame that has not begun.
    std::string header_;
    // These bytes leave next. They point into header_ and outgoing_.
    std::string_view header_left_, body_left_;
};

}  // namespace raftbus::etcd
