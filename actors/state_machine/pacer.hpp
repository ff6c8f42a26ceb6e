// SPDX-License-Identifier: MPL-2.0
// pacer: bounds the work of one burst of the state machine, and resumes work that was interrupted.
//
// Owns: the budget that batches, reads and flushes share, the timer for the next turn, and the job
// that skips tombstones. Must not know: what the work is.
#pragma once

#include <algorithm>
#include <functional>
#include <utility>

#include "actors/state_machine/jobs.hpp"
#include "actors/timer.hpp"
#include "storage/disk/disk.hpp"
#include "storage/kv/state.hpp"

namespace raftbus {

class Pacer {
public:
    // All references must outlive the pacer. It calls `on_turn` in each turn that was requested,
    // and `on_skipped` when the job of skip_tombstones() has ended.
    Pacer(TimerTable& timers, StateJobs& jobs, KvSkipping& state, std::uint64_t work_max,
          const Timer::Handler& on_turn, std::function<void()> on_skipped)
        : jobs_(jobs),
          state_(state),
          work_max_(work_max),
          next_turn_(timers, state_timer::kNextTurn, on_turn),
          paused_turn_(timers, state_timer::kPausedTurn, on_turn),
          on_skipped_(std::move(on_skipped)) {
        CHECK(work_max > 0, "a burst without work gets nowhere");
    }

    // Returns the budget of the current burst.
    Work& work() { return work_; }
    std::uint64_t work_max() const { return work_max_; }
    void end_burst() {
        last_work_ = work_.spent();
        most_work_ = std::max(most_work_, last_work_);
        work_ = Work(work_max_);
    }
    std::uint64_t last_work() const { return last_work_; }
    std::uint64_t most_work() const { return most_work_; }

    // Requests another turn, after the messages that are waiting.
    void resume_later() {
        if (!next_turn_.running()) next_turn_.start(Duration(0));
    }
    // Requests another turn after a pause, in which other threads can have the CPU.
    void resume_after_pause() {
        if (!paused_turn_.running()) paused_turn_.start(std::chrono::microseconds(500));
    }

    // Starts the job if a batch or a scan has stopped at tombstones or at the disk. Returns true if
    // the job is running; the caller should then wait for its end instead of the next turn.
    bool skip_tombstones() {
        if (skipping()) return true;
        auto skip = state_.begin_skip_tombstones();
        if (!skip) return false;
        skipping_ = true;
        const auto damage = std::make_shared<std::string>();
        jobs_.run({
            .id = state_.reads_ahead() ? state_job::kReadAhead : state_job::kSkipTombstones,
            .token = jobs_.token(),
            .work = [damage, skip = std::move(skip)] { *damage = damage_in(skip); },
            .done = [this, damage] { return end_skip(*damage); },
        });
        return true;
    }
    bool skipping() const { return skipping_; }

private:
    JobOutcome end_skip(const std::string& damage) {
        skipping_ = false;
        state_.end_skip_tombstones();
        on_skipped_();
        return {.damage = damage, .unblocks = Unblocks::reads_and_applying};
    }

    StateJobs& jobs_;
    KvSkipping& state_;
    const std::uint64_t work_max_;
    Work work_{work_max_};
    std::uint64_t last_work_ = 0;  // The work of the previous burst.
    std::uint64_t most_work_ = 0;  // The maximum over all bursts.
    Timer next_turn_;
    Timer paused_turn_;
    const std::function<void()> on_skipped_;
    bool skipping_ = false;
};

}  // namespace raftbus
