// SPDX-License-Identifier: MPL-2.0
#include "bus/workers/mailbox.hpp"

#include <utility>

namespace raftbus {

Mailbox::Lane::Lane(Mailbox& mailbox, const std::string& endpoint, Thread sender)
    : mailbox_(mailbox),
      sender_(sender),
      pull_(mailbox.context_, zmq::socket_type::pull),
      push_(mailbox.context_, zmq::socket_type::push) {
    pull_.set(zmq::sockopt::linger, 0);
    pull_.set(zmq::sockopt::rcvhwm, 0);
    pull_.bind(endpoint);
    push_.set(zmq::sockopt::linger, 0);
    push_.set(zmq::sockopt::sndhwm, 0);
    push_.connect(endpoint);
}

// The sender counts before it tests rung_, and take() clears rung_ before it reads the counts. So
// take() sees the message, or the doorbell rings.
void Mailbox::Lane::send(const EncodedMessage& message) {
    append_frames(frames_, message);
    const SendResult result = send_frames(push_, frames_);
    CHECK(result == SendResult::sent, "a lane has no high-water mark");
    ++sent_;
    if (sender_ == Thread::same)
        mailbox_.set_ready(true);
    else if (!mailbox_.rung_.exchange(true))
        mailbox_.doorbell_.wake();
}

Mailbox::Mailbox(zmq::context_t& context, ActorName actor, Deliver deliver)
    : context_(context), actor_(actor), deliver_(std::move(deliver)) {}

Mailbox::Lane& Mailbox::add_lane(Thread sender) {
    const std::string endpoint =
        "inproc://" + std::string(to_string(actor_)) + "." + std::to_string(lanes_.size());
    return lanes_.emplace_back(*this, endpoint, sender);
}

bool Mailbox::take(std::size_t bound) {
    rung_ = false;
    bool more = false;
    for (Lane& lane : lanes_) {
        for (std::size_t i = 0; i < bound && lane.taken_ < lane.sent_; ++i) {
            ++lane.taken_;
            const bool received = receive_frames(lane.pull_, frames_);
            CHECK(received, "a message is counted after it was sent");
            deliver_(decode_frames(frames_, 0).value());
        }
        more = more || lane.taken_ < lane.sent_;
    }
    return more;
}

Outboxes::Outboxes(const Mailboxes& mailboxes, const Near& near) {
    for (std::size_t actor = 0; actor < mailboxes.size(); ++actor) {
        if (mailboxes[actor] == nullptr) continue;
        const bool same = near(static_cast<ActorName>(actor));
        lanes_[actor] =
            &mailboxes[actor]->add_lane(same ? Mailbox::Thread::same : Mailbox::Thread::other);
    }
}

void Outboxes::send(ActorName to, const EncodedMessage& message) {
    Mailbox::Lane* const lane = lanes_[static_cast<std::size_t>(to)];
    CHECK(lane != nullptr, "the node has no such actor");
    lane->send(message);
}

}  // namespace raftbus
