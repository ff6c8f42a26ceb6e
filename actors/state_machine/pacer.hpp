// SPDX-License-Identifier: MPL-2.0
// pacer: bounds the work of one burst of the state machine, and resumes work that was interrupted.
//
// Owns: the budget that batches, reads and flushes share, the timer for the next turn, and the job
// that skips tombstones. Must not know: what the work is.
#pragma once

#include <algorithm>

#include "actors/state_machine/ids.hpp"
#include "actors/timer.hpp"
#include "storage/disk/disk.hpp"
#include "storage/kv/state.hpp"

namespace raftbus {

class Pacer {
public:
    // The context and the state must outlive the pacer.
    Pacer(Context& context, KvSkipping& state, std::uint64_t work_max)
        : context_(context), state_(state), work_max_(work_max) {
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
    bool turn_due(TimerId timer) { return next_turn_.fired(timer) || paused_turn_.fired(timer); }

    // Starts the job if a batch or a scan has stopped at tombstones or at the disk. Returns true if
    // the job is running; the caller should then wait for its end instead of the next turn.
    bool skip_tombstones() {
        if (skipping()) return true;
        auto job = state_.begin_skip_tombstones();
        if (!job) return false;
        skip_damage_ = std::make_shared<std::string>();
        auto run = [damage = skip_damage_, job = std::move(job)] { *damage = damage_in(job); };
        if (state_.reads_ahead())
            context_.read_in_background(state_job::kSkipTombstones, std::move(run));
        else
            context_.run_in_background(state_job::kSkipTombstones, std::move(run));
        return true;
    }
    bool skipping() const { return skip_damage_ != nullptr; }
    // Ends the job. Returns the damage that it found, or an empty string.
    std::string tombstones_skipped() {
        CHECK(skipping(), "a job that is done was begun");
        state_.end_skip_tombstones();
        return *std::exchange(skip_damage_, nullptr);
    }

private:
    Context& context_;
    KvSkipping& state_;
    const std::uint64_t work_max_;
    Work work_{work_max_};
    std::uint64_t last_work_ = 0;  // The work of the previous burst.
    std::uint64_t most_work_ = 0;  // The maximum over all bursts.
    Timer next_turn_{context_, state_timer::kNextTurn};
    Timer paused_turn_{context_, state_timer::kPausedTurn};
    std::shared_ptr<std::string> skip_damage_;  // The job writes it; null if no job is running.
};

}  // namespace raftbus
