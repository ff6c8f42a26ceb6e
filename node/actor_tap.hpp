// SPDX-License-Identifier: MPL-2.0
// actor_tap: lets the program around a node observe an actor.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <utility>

#include "actors/actor.hpp"

namespace raftbus::node {

// It takes the actor's place, and forwards everything to the actor.
class ActorTap final : public Actor {
public:
    // `observe` runs on the actor's thread, after the actor has handled the message.
    ActorTap(std::unique_ptr<Actor> actor, std::function<void(const AnyMessage&)> observe)
        : actor_(std::move(actor)), observe_(std::move(observe)) {}

    void start() override { actor_->start(); }
    bool receive(const Envelope& envelope, const AnyMessage& message) override {
        const bool taken = actor_->receive(envelope, message);
        observe_(message);
        return taken;
    }
    void on_timer(TimerId id) override { actor_->on_timer(id); }
    void on_job_done(JobId id) override { actor_->on_job_done(id); }
    void on_drained() override { actor_->on_drained(); }
    std::string describe() const override { return actor_->describe(); }

private:
    const std::unique_ptr<Actor> actor_;
    const std::function<void(const AnyMessage&)> observe_;
};

}  // namespace raftbus::node
