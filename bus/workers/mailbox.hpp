// SPDX-License-Identifier: MPL-2.0
// mailbox: an actor's inproc sockets, and a worker's way to all mailboxes of the node.
//
// A message is a head frame and its bodies (messages/codec.hpp). Mailboxes have no high-water mark:
// with one, two actors that are full of each other's messages would wait for ever. The actors' own
// credits bound what may wait.
//
// A mailbox has one lane for each worker.
#pragma once

#include <array>
#include <deque>
#include <functional>
#include <zmq.hpp>

#include "base/os/event_source.hpp"
#include "base/os/strand.hpp"
#include "bus/lane.hpp"

namespace raftbus {

class Mailbox final : public EventSource {
public:
    using Deliver = std::function<void(const Delivery&)>;
    // `reader` calls take(), and must outlive the mailbox.
    Mailbox(zmq::context_t& context, ActorName actor, Strand& reader, Deliver deliver);

    // Call it before any thread sends or takes messages. The lane lives as long as the mailbox.
    Lane& add_lane();
    Strand& reader() const { return reader_; }

    bool take(std::size_t bound) override;

private:
    zmq::context_t& context_;
    const ActorName actor_;
    Strand& reader_;
    const Deliver deliver_;
    std::deque<Lane> lanes_;
    Frames frames_;
};

// The mailbox of each actor of a node, or null if the node has no such actor.
using Mailboxes = std::array<Mailbox*, kActorCount>;

// One worker's lanes to the mailboxes of the node's actors.
class Outboxes {
public:
    // Only `sender` calls send(). It must visit its own mailboxes until none is ready.
    Outboxes(const Mailboxes& mailboxes, const Strand& sender);

    void send(ActorName to, const EncodedMessage& message);

private:
    const Mailboxes mailboxes_;
    const Strand& sender_;
    std::array<Lane*, kActorCount> lanes_{};
    Frames frames_;
};

}  // namespace raftbus
