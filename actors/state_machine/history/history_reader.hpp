// SPDX-License-Identifier: MPL-2.0
// history_reader: one thread that reads the history from the disk.
//
// Owns: the job, and what happens if a segment is damaged or disappears meanwhile. Must not know:
// what is read.
#pragma once

#include <functional>
#include <utility>

#include "actors/state_machine/jobs.hpp"
#include "storage/kv/history/history.hpp"
#include "storage/kv/state.hpp"

namespace raftbus {

class HistoryReader {
public:
    // The jobs and the state must outlive the reader.
    HistoryReader(StateJobs& jobs, KvView& state, JobId id) : jobs_(jobs), state_(state), id_(id) {}

    // Returns true if a job may start.
    bool ready() const { return idle() && !paused_; }
    bool idle() const { return !running_; }
    // A paused reader is not ready, so that it becomes idle and the base can be replaced.
    void pause(bool paused) { paused_ = paused; }

    // If a segment is damaged or missing, the history begins after it when `done` is called.
    void start(std::function<void(SegmentSource&)> read, std::function<JobOutcome()> done) {
        CHECK(ready());
        running_ = true;
        const auto outcome = std::make_shared<Outcome>();
        auto work = [outcome, source = state_.segments(), read = std::move(read)] {
            try {
                // Damage that no segment is blamed for costs the whole history.
                outcome->damage = history_damage_in(
                    [&] { within_segment(HistoryDamaged::kUnwritten, [&] { read(*source); }); });
            } catch (const SegmentMissing& missing) {
                outcome->missing = missing.segment;
            }
        };
        auto end = [this, outcome, done = std::move(done)] {
            finish(*outcome);
            return done();
        };
        jobs_.run({
            .id = id_,
            .token = jobs_.token(),
            .work = std::move(work),
            .done = std::move(end),
        });
    }

private:
    struct Outcome {
        std::optional<HistoryDamaged> damage;
        std::optional<std::uint64_t> missing;
    };

    void finish(const Outcome& outcome) {
        running_ = false;
        if (outcome.missing) state_.history().segment_missing(*outcome.missing);
        if (outcome.damage)
            state_.history().give_up_damaged(*outcome.damage, state_.applied().index);
    }

    StateJobs& jobs_;
    KvView& state_;
    const JobId id_;
    bool running_ = false;
    bool paused_ = false;
};

}  // namespace raftbus
