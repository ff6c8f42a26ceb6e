// SPDX-License-Identifier: MPL-2.0
#include "bus/lane.hpp"

#include "base/check.hpp"

namespace raftbus {

Lane::Lane(zmq::context_t& context, const std::string& endpoint, zmq::socket_type sender,
           zmq::socket_type receiver)
    : receiver_(context, receiver), sender_(context, sender) {
    receiver_.set(zmq::sockopt::linger, 0);
    receiver_.set(zmq::sockopt::rcvhwm, 0);
    receiver_.bind(endpoint);
    sender_.set(zmq::sockopt::linger, 0);
    sender_.set(zmq::sockopt::sndhwm, 0);
    sender_.connect(endpoint);
}

void Lane::send(Frames& frames) {
    const SendResult result = send_frames(sender_, frames);
    CHECK(result == SendResult::sent, "a lane has no high-water mark");
    ++sent_;
}

void Lane::receive(Frames& frames) {
    ++taken_;
    const bool received = receive_frames(receiver_, frames);
    CHECK(received, "a message is counted after it was sent");
}

}  // namespace raftbus
