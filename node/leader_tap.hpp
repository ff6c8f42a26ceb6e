// SPDX-License-Identifier: MPL-2.0
// leader_tap: passes on to the program around a node what the gateway learns about the leader.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <utility>

#include "actors/actor.hpp"

namespace raftbus::cli {

// It takes the gateway's place, and forwards everything to the gateway.
class LeaderTap final : public Actor {
public:
    LeaderTap(std::unique_ptr<Actor> gateway, std::function<void(Term, NodeId)> on_leader)
        : gateway_(std::move(gateway)), on_leader_(std::move(on_leader)) {}

    void start() override { gateway_->start(); }
    bool receive(const Envelope& envelope, const AnyMessage& message) override {
        const bool taken = gateway_->receive(envelope, message);
        if (const auto* changed = message.get_if<LeaderChanged>())
            on_leader_(changed->term, changed->leader);
        return taken;
    }
    void on_timer(TimerId id) override { gateway_->on_timer(id); }
    void on_job_done(JobId id) override { gateway_->on_job_done(id); }
    void on_drained() override { gateway_->on_drained(); }
    std::string describe() const override { return gateway_->describe(); }

private:
    const std::unique_ptr<Actor> gateway_;
    const std::function<void(Term, NodeId)> on_leader_;
};

}  // namespace raftbus::cli
