// SPDX-License-Identifier: MPL-2.0
// stall_watch: notices when the work on a committed entry has stopped advancing.
//
// The watch counts its own looks instead of reading the clock. A paused process, or a user's slow
// command on the main thread, therefore counts as one look at most.
//
// Invariant: the timer runs while there is a stall. Must not know: what the entry waits for.
#pragma once

#include <cstdint>
#include <functional>
#include <utility>

#include "actors/state_machine/ids.hpp"
#include "actors/timer.hpp"
#include "base/check.hpp"

namespace raftbus {

class StallWatch {
public:
    static constexpr Duration kLookEvery = std::chrono::seconds(1);
    static constexpr std::uint32_t kLooksMax = 5;

    struct Progress {
        bool has_work = false;
        std::uint64_t advances = 0;  // It changes whenever the work advances.
        bool excused = false;        // The work waits for something that may take any time.
    };

    // The watch calls `on_change` when a stall begins or ends.
    StallWatch(TimerTable& timers, std::function<Progress()> progress,
               std::function<void()> on_change)
        : progress_(std::move(progress)),
          on_change_(std::move(on_change)),
          timer_(timers, state_timer::kLookForStall, [this] { look(); }) {}

    // Call it when a turn leaves work unfinished.
    void watch() {
        if (timer_.running()) return;
        CHECK(!stalled());
        advances_ = progress_().advances;
        timer_.start(kLookEvery);
    }
    bool stalled() const { return looks_ >= kLooksMax; }

private:
    void look() {
        const bool was_stalled = stalled();
        const Progress now = progress_();
        const bool stuck = now.has_work && !now.excused && now.advances == advances_;
        looks_ = stuck ? looks_ + 1 : 0;
        advances_ = now.advances;
        if (now.has_work) timer_.start(kLookEvery);
        if (stalled() != was_stalled) on_change_();
    }

    const std::function<Progress()> progress_;
    const std::function<void()> on_change_;
    Timer timer_;
    std::uint64_t advances_ = 0;  // The count at the last look.
    std::uint32_t looks_ = 0;     // The looks in a row that have found no advance.
};

}  // namespace raftbus
