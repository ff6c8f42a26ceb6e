// SPDX-License-Identifier: MPL-2.0
// lane: two inproc sockets that carry messages from one strand to another one, or to itself.
//
// A lane counts what is sent, and exactly as many messages are received. So libzmq never finds the
// queue empty, and neither signals nor polls for the next message. The sender must therefore tell
// the receiver itself. Must not know: what the messages mean.
#pragma once

#include <atomic>
#include <cstdint>
#include <string>
#include <zmq.hpp>

#include "bus/frames.hpp"

namespace raftbus {

// One thread at a time sends, and one at a time receives. A lane has no high-water mark.
//
// Invariant: taken_ <= sent_.
class Lane {
public:
    Lane(zmq::context_t& context, const std::string& endpoint, zmq::socket_type sender,
         zmq::socket_type receiver);

    // Leaves `frames` empty.
    void send(Frames& frames);

    bool empty() const { return taken_ == sent_; }
    // The lane must not be empty.
    void receive(Frames& frames);

private:
    zmq::socket_t receiver_, sender_;
    std::atomic<std::uint64_t> sent_ = 0;
    std::uint64_t taken_ = 0;
};

}  // namespace raftbus
