// SPDX-License-Identifier: MPL-2.0
// refinement: records one part of a simulated process, and has each turn replayed at once; the
// one-piece node judges those of election and replicator (`raftbus sim --refine`).
//
// Pictures are frequent here, so that a member which they leave out soon makes a replay differ.
#pragma once

#include "node/recording/replay.hpp"
#include "node/recording/tape.hpp"
#include "sim/world.hpp"

namespace raftbus::sim {

class Refinement final : public recording::Tape {
public:
    static constexpr std::string_view kNotRaft = "not a Raft node: ";

    // `judges`: false if only the observer wants the steps. That may be null.
    Refinement(NodeId node, recording::Part part, bool judges, Observer* observer,
               const MachineType* machine)
        : node_(node),
          part_(part),
          judges_(judges),
          observer_(observer),
          replay_(true, {}, machine) {}

    // Call it after each turn. Returns what is wrong.
    std::optional<std::string> judge() {
        const auto fault = replay_.play(steps_, recording::Replay::End::after_a_turn);
        steps_.clear();
        if (!fault) return std::nullopt;
        const bool not_raft = fault->kind == recording::ReplayFault::not_raft;
        if (not_raft) return std::string(kNotRaft) + fault->what;
        return "the replay of its " + std::string(name_of_part(part_)) + " differs: " + fault->what;
    }

    bool wants_picture() override { return bytes_left_ < 0; }
    void add_picture(std::string_view step) override {
        bytes_left_ = 5 * std::ssize(step) + (16 << 10);
        add(step);
    }
    void add(std::string_view step) override {
        bytes_left_ -= std::ssize(step);
        if (judges_) steps_ += step;
        if (observer_) observer_->on_recorded(node_, part_, step);
    }

private:
    const NodeId node_;
    const recording::Part part_;
    const bool judges_;
    Observer* const observer_;
    recording::Replay replay_;
    std::string steps_;              // that are not judged yet
    std::ptrdiff_t bytes_left_ = 0;  // until the next picture
};

}  // namespace raftbus::sim
