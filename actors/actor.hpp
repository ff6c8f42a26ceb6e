// SPDX-License-Identifier: MPL-2.0
// actor: what all actors have in common, and how a message finds its handler.
//
// Owns: the interface that bus/ and sim/ drive. Each actor names the messages that it takes in a
// closed list, its inbox, and derives from ActorOf<Itself, Inbox>; without an
// `on(const Message&, const Envelope&)` for each of them it does not compile. The dispatch is in
// actors/dispatch.hpp, which only the actor's source includes. Must not know: which actors there
// are.
#pragma once

#include <string>

#include "actors/context.hpp"
#include "messages/text.hpp"

namespace raftbus {

class Actor {
public:
    virtual ~Actor() = default;

    // Called once, before any message.
    virtual void start() {}
    // Handles one message. False if this actor does not take messages of that type.
    virtual bool receive(const Envelope& envelope, const AnyMessage& message) = 0;
    virtual void on_timer(TimerId) {}
    virtual void on_job_done(JobId) {}
    // Called after every burst of messages, timers and jobs: sends what the handlers have gathered.
    // So batches become larger under load.
    virtual void on_drained() {}
    // For the line that reports a failed check: "leader of term 7".
    virtual std::string describe() const { return {}; }
};

template <class Self, class Taken>
class ActorOf : public Actor {
public:
    using Inbox = Taken;

    bool receive(const Envelope& envelope, const AnyMessage& message) final;
};

}  // namespace raftbus
