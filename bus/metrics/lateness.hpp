// SPDX-License-Identifier: MPL-2.0
// lateness: how long the work of a node's main thread waits, as a frequent timer shows it.
//
// A node cannot time a request that waits in a socket while the node does not run, but its timers
// are then just as late.
#pragma once

#include <algorithm>
#include <ctime>
#include <fstream>
#include <optional>
#include <utility>

#include "base/check.hpp"
#include "base/time_buckets.hpp"

namespace raftbus {

struct Lateness {
    Duration measured{};  // The timer has run for this long.
    TimeBuckets late;     // The delays of the timer.
    // The part of each delay in which no thread of the process has used a CPU.
    TimeBuckets starved;
    Duration cpu_wait{};  // The timer's thread was runnable, but had no CPU.
    RAFTBUS_FIELDS(Lateness, measured, late, starved, cpu_wait);
};

// Invariant: the time between two measurements counts as no delay.
class LatenessGauge {
public:
    static constexpr Duration kInterval = std::chrono::milliseconds(25);

    bool is_running() const { return last_.has_value(); }
    // Begins a measurement. The caller sets a timer for kInterval, here and after each tick.
    void start(Moment now) { last_ = reading_at(now); }
    void stop() { last_.reset(); }

    void tick(Moment now) {
        CHECK(is_running());
        const Reading before = std::exchange(*last_, reading_at(now));
        const Duration gap = now - before.at;
        total_.measured += gap;
        total_.late.add(gap - kInterval);
        total_.starved.add(gap - std::max(kInterval, last_->cpu_time - before.cpu_time));
    }
    // Call this on the timer's thread.
    const Lateness& total() {
        using std::chrono::nanoseconds;
        if (std::int64_t ran = 0, waited = 0;
            std::ifstream("/proc/thread-self/schedstat") >> ran >> waited)
            total_.cpu_wait = std::chrono::duration_cast<Duration>(nanoseconds(waited));
        return total_;
    }

private:
    struct Reading {
        Moment at;
        Duration cpu_time;
    };
    static Reading reading_at(Moment now) {
        static_assert(CLOCKS_PER_SEC == Duration::period::den);
        return {now, Duration(std::clock())};
    }

    std::optional<Reading> last_;
    Lateness total_;
};

}  // namespace raftbus
