// SPDX-License-Identifier: MPL-2.0
// catch_up: finds out when a node that has started knows the cluster's version and settings.
//
// Both come from the log. Until the node has applied what was committed when it started, its own
// copy may be old or missing, and must not be the reason for a refusal.
//
// Owns: the question to the leader (Diss. §6.4). Takes ReadIndexReply; sends ReadIndex. Must not
// know: which requests wait.
#pragma once

#include "actors/context.hpp"
#include "actors/gateway/auth/confirmations.hpp"
#include "actors/gateway/ids.hpp"
#include "actors/timer.hpp"

namespace raftbus {

class CatchUp {
public:
    // `needed`: false if the node counts as caught up from its start.
    CatchUp(Context& context, TimerTable& timers, bool needed)
        : context_(context),
          questions_(ReadNumber(needed ? context.random(std::uint64_t{1} << 62) : 0)),
          again_(timers, gateway_timer::kCatchUp, [this] { ask(); }),
          done_(!needed) {}

    bool done() const { return done_; }

    void on_leader(NodeId leader) {
        leader_ = leader;
        ask();
    }
    // These two return true if the node has caught up just now.
    bool on_answer(const ReadIndexReply& reply) {
        return update([&] { questions_.answered(reply.read, reply.index); });
    }
    bool on_applied(LogIndex applied) {
        return update([&] { questions_.applied(applied); });
    }

private:
    void ask() {
        if (done_ || !leader_) return;
        context_.send({leader_, ActorName::replicator}, ReadIndex{questions_.ask(context_.now())});
        again_.start(Confirmations::kEvery);
    }

    template <class Change>
    bool update(Change change) {
        if (done_) return false;
        const ReadNumber before = questions_.confirmed();
        change();
        done_ = questions_.confirmed() != before;
        if (done_) again_.stop();
        return done_;
    }

    Context& context_;
    Confirmations questions_;
    Timer again_;  // runs until a question is repeated
    NodeId leader_;
    bool done_;
    RAFTBUS_STATE(questions_, again_, leader_, done_);
};

}  // namespace raftbus
