// SPDX-License-Identifier: MPL-2.0
// clock_watch: notices that a thread has not run for a while, and that the wall clock has jumped.
// Both explain much that would otherwise be blamed on the network.
#pragma once

#include <fmt/format.h>

#include "actors/context.hpp"
#include "base/reminder.hpp"

namespace raftbus {

class ClockWatch {
public:
    // look() is due after each `interval`. The context outlives this.
    ClockWatch(Context& context, Duration interval)
        : context_(context), interval_(interval), last_(context.now()), ahead_(wall_ahead()) {}

    void look() {
        using namespace std::chrono_literals;
        const Duration gap = context_.now() - std::exchange(last_, context_.now());
        // It may have stopped at any time since the last look: the incident has the whole gap.
        if (const Duration late = gap - interval_; late >= 2 * kSlowFrom)
            context_.report(late >= 1s ? LogLevel::warning : LogLevel::debug,
                            {.kind = Incident::stalled, .took = gap},
                            "this node's main thread did not run for at least " +
                                lasting_text(late) + ": it was paused, starved of CPU or busy");
        // A pause between the readings of the two clocks looks like a jump, but only once.
        const Duration ahead = wall_ahead(), jump = ahead - ahead_;
        const bool jumped = std::chrono::abs(jump) >= 1s;
        if (jumped && !std::exchange(doubted_, true)) return;
        doubted_ = false;
        ahead_ = ahead;
        if (jumped)
            context_.report(
                LogLevel::warning, {.kind = Incident::clock_jumped, .took = jump},
                fmt::format("the wall clock jumped {} by {}", jump > 0s ? "forward" : "back",
                            lasting_text(std::chrono::abs(jump))));
    }

private:
    Duration wall_ahead() const {
        return Duration(context_.wall_time().value) - context_.now().time_since_epoch();
    }

    Context& context_;
    const Duration interval_;
    Moment last_;
    Duration ahead_;  // the wall clock of the steady one
    bool doubted_ = false;
};

}  // namespace raftbus
