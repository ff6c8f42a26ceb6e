// SPDX-License-Identifier: MPL-2.0
#include "bus/workers/mailbox.hpp"

#include <string>
#include <utility>

namespace raftbus {

Mailbox::Mailbox(zmq::context_t& context, ActorName actor, Strand& reader, Deliver deliver)
    : context_(context), actor_(actor), reader_(reader), deliver_(std::move(deliver)) {}

Lane& Mailbox::add_lane() {
    const std::string endpoint =
        "inproc://" + std::string(to_string(actor_)) + "." + std::to_string(lanes_.size());
    return lanes_.emplace_back(context_, endpoint, zmq::socket_type::push, zmq::socket_type::pull);
}

bool Mailbox::take(std::size_t bound) {
    bool more = false;
    for (Lane& lane : lanes_) {
        for (std::size_t i = 0; i < bound && !lane.empty(); ++i) {
            lane.receive(frames_);
            deliver_(decode_frames(frames_, 0).value());
        }
        more = more || !lane.empty();
    }
    return more;
}

Outboxes::Outboxes(const Mailboxes& mailboxes, const Strand& sender)
    : mailboxes_(mailboxes), sender_(sender) {
    for (std::size_t actor = 0; actor < mailboxes.size(); ++actor)
        if (mailboxes[actor] != nullptr) lanes_[actor] = &mailboxes[actor]->add_lane();
}

// The sender counts the message before it makes the mailbox ready, and the reader clears that flag
// before it reads the counts. So take() sees the message, or the mailbox stays ready.
void Outboxes::send(ActorName to, const EncodedMessage& message) {
    const auto actor = static_cast<std::size_t>(to);
    CHECK(mailboxes_[actor] != nullptr, "the node has no such actor");
    Mailbox& mailbox = *mailboxes_[actor];
    append_frames(frames_, message);
    lanes_[actor]->send(frames_);
    mailbox.set_ready(true);
    if (&mailbox.reader() != &sender_) mailbox.reader().signal();
}

}  // namespace raftbus
