// SPDX-License-Identifier: MPL-2.0
// mailbox: an actor's inproc sockets, and a worker's way to all mailboxes of the node.
//
// A message is a head frame and its bodies (messages/codec.hpp). Mailboxes have no high-water mark:
// with one, two actors that are full of each other's messages would wait for ever. The actors' own
// credits bound what may wait.
//
// A mailbox has one lane for each worker. A lane counts what is sent, and exactly as many messages
// are received. So libzmq never finds the queue empty, and neither signals nor polls for the next
// message. A message within a thread costs no system call, and one from another thread costs one.
#pragma once

#include <array>
#include <atomic>
#include <cstdint>
#include <deque>
#include <functional>
#include <string>
#include <zmq.hpp>

#include "base/os/wakeup.hpp"
#include "bus/frames.hpp"

namespace raftbus {

class Mailbox final : public EventSource {
public:
    enum class Thread : std::uint8_t { same, other };

    // Carries the messages of one sending thread, in their order.
    class Lane {
    public:
        Lane(Mailbox& mailbox, const std::string& endpoint, Thread sender);
        void send(const EncodedMessage& message);

    private:
        friend class Mailbox;

        Mailbox& mailbox_;
        const Thread sender_;
        zmq::socket_t pull_, push_;  // Only the sending thread uses push_ and frames_.
        Frames frames_;
        std::atomic<std::uint64_t> sent_ = 0;
        std::uint64_t taken_ = 0;  // It never exceeds sent_.
    };

    using Deliver = std::function<void(const Delivery&)>;
    Mailbox(zmq::context_t& context, ActorName actor, Deliver deliver);

    // Call it before any thread sends or takes messages. The lane lives as long as the mailbox.
    Lane& add_lane(Thread sender);

    // Nobody reads the descriptor, so it must be polled with EPOLLET. It signals the first message
    // that another thread sends after take() has begun.
    int fd() const override { return doorbell_.fd(); }
    bool take(std::size_t bound) override;

private:
    zmq::context_t& context_;
    const ActorName actor_;
    const Deliver deliver_;
    std::deque<Lane> lanes_;
    Wakeup doorbell_{[] {}};
    std::atomic<bool> rung_ = false;  // The doorbell was rung since take() last began.
    Frames frames_;
};

// The mailbox of each actor of a node, or null if the node has no such actor.
using Mailboxes = std::array<Mailbox*, kActorCount>;

// One worker's lanes to the mailboxes of the node's actors.
class Outboxes {
public:
    // `near`: whether the same worker serves the actor.
    using Near = std::function<bool(ActorName)>;
    Outboxes(const Mailboxes& mailboxes, const Near& near);

    void send(ActorName to, const EncodedMessage& message);

private:
    std::array<Mailbox::Lane*, kActorCount> lanes_{};
};

}  // namespace raftbus
