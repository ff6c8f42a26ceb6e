// SPDX-License-Identifier: MPL-2.0
// watch_surge: detects that many watches resume in quick succession, as they do after a client has
// reconnected. Such watches wait for each other, so that one read of the history serves them all.
//
// Invariant: the timer runs exactly while watches wait, and no watch waits longer than kWaitMax.
// Must not know: which watches wait.
#pragma once

#include <algorithm>
#include <utility>

#include "actors/state_machine/ids.hpp"
#include "actors/timer.hpp"

namespace raftbus {

class WatchSurge {
public:
    // The references must outlive this object. `on_end` is called when a wait ends.
    WatchSurge(Context& context, TimerTable& timers, Timer::Handler on_end)
        : context_(context), timer_(timers, state_timer::kWatchSurge, std::move(on_end)) {}

    // A watch begins in the past. Returns true if the watch should wait for the end of the surge.
    bool on_arrival() {
        const Moment now = context_.now();
        const Duration pause = now - std::exchange(last_arrival_, now);
        arrivals_ = pause < kPause ? arrivals_ + 1 : 1;
        if (!timer_.running()) {
            if (arrivals_ <= kArrivalsWithoutWait) return false;
            deadline_ = now + kWaitMax;
        }
        if (now < deadline_) timer_.start(std::min<Duration>(kPause, deadline_ - now));
        return true;
    }

private:
    static constexpr std::uint64_t kArrivalsWithoutWait = 4;
    static constexpr Duration kPause = std::chrono::milliseconds(2);  // A pause ends a surge.
    static constexpr Duration kWaitMax = std::chrono::milliseconds(25);

    Context& context_;
    Timer timer_;
    std::uint64_t arrivals_ = 0;  // The number of watches since the last pause.
    Moment last_arrival_;
    Moment deadline_;  // The current wait ends at this moment at the latest.
};

}  // namespace raftbus
