// SPDX-License-Identifier: MPL-2.0
// history_reader: one thread that reads the history from the disk.
//
// Owns: the job, and what happens if a segment is damaged or disappears meanwhile. Must not know:
// what is read.
#pragma once

#include <functional>
#include <utility>

#include "actors/context.hpp"
#include "storage/kv/history/history.hpp"
#include "storage/kv/state.hpp"

namespace raftbus {

class HistoryReader {
public:
    // The context and the state must outlive the reader.
    HistoryReader(Context& context, KvView& state, JobId id)
        : context_(context), state_(state), id_(id) {}

    // Returns true if a job may start.
    bool ready() const { return idle() && !paused_; }
    bool idle() const { return !outcome_; }
    // A paused reader is not ready, so that it becomes idle and the base can be replaced.
    void pause(bool paused) { paused_ = paused; }

    void start(std::function<void(SegmentSource&)> read) {
        CHECK(ready());
        outcome_ = std::make_shared<Outcome>();
        context_.read_in_background(
            id_, [outcome = outcome_, source = state_.segments(), read = std::move(read)] {
                try {
                    // Damage that no segment is blamed for costs the whole history.
                    outcome->damage = history_damage_in([&] {
                        within_segment(HistoryDamaged::kUnwritten, [&] { read(*source); });
                    });
                } catch (const SegmentMissing& missing) {
                    outcome->missing = missing.segment;
                }
            });
    }
    // If a segment was damaged or missing, the history now begins after it.
    void on_job_done() {
        CHECK(outcome_, "a job that is done was begun");
        const std::shared_ptr<Outcome> outcome = std::exchange(outcome_, nullptr);
        if (outcome->missing) state_.history().segment_missing(*outcome->missing);
        if (outcome->damage)
            state_.history().give_up_damaged(*outcome->damage, state_.applied().index);
    }

private:
    struct Outcome {
        std::optional<HistoryDamaged> damage;
        std::optional<std::uint64_t> missing;
    };

    Context& context_;
    KvView& state_;
    const JobId id_;
    std::shared_ptr<Outcome> outcome_;  // The job writes it; null if no job is running.
    bool paused_ = false;
};

}  // namespace raftbus
