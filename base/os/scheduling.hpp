// SPDX-License-Identifier: MPL-2.0
// scheduling: whether a thread that has just been woken may preempt a running one.
//
// A node's threads wake each other all the time. Where they share few processors, letting the
// running one finish (SCHED_BATCH) saves a tenth of the work: the next thread finds more to do when
// its turn comes. But then they preempt no other program either, and one that keeps the processors
// busy makes each of them wait for milliseconds. The kernel counts how long a thread waits for a
// processor, so `automatic` uses SCHED_BATCH for as long as that wait is short.
//
// Owns: the policy of all threads of the process. Must not know: what they do.
#pragma once

#include <sys/types.h>

#include <chrono>
#include <cstdint>
#include <optional>
#include <set>

#include "base/os/thread_options.hpp"

namespace raftbus {

// How often a thread was given a processor in some period, and how long in total it waited for one.
struct Turns {
    std::uint64_t count = 0;
    std::chrono::nanoseconds waited{0};
};

// Decides when to let the running thread finish. A value: it reads no clock and no counter.
class SchedulingRule {
public:
    // The longest wait for a turn, on average, that `batch` may cost. On a busy node its own
    // threads make each other wait for 10 to 120 µs.
    static constexpr Duration kWaitMax = std::chrono::microseconds(300);
    // Fewer turns than this prove nothing.
    static constexpr std::uint64_t kTurnsMin = 4;
    // How long `normal` lasts before `batch` is tried again; doubled each time.
    static constexpr Duration kNormalMin = std::chrono::seconds(1);
    static constexpr Duration kNormalMax = std::chrono::seconds(8);
    // After `batch` has lasted this long, the next `normal` lasts for kNormalMin again.
    static constexpr Duration kGood = std::chrono::seconds(10);

    // `turns` of one thread since the last call. Returns `batch` or `normal`.
    Scheduling next(const Turns& turns, Moment now);

private:
    Scheduling now_ = Scheduling::batch;
    std::optional<Moment> since_;  // when `now_` was last chosen
    Duration normal_for_ = kNormalMin;
};

class ThreadScheduling {
public:
    explicit ThreadScheduling(Scheduling how) : how_(how) {}

    // Sets the policy of all running threads; later threads inherit it. Returns false if the system
    // refuses.
    bool begin();
    // To be called regularly, by a few lasting threads, whose waits are taken for those of all.
    void look(Moment now);

private:
    const Scheduling how_;
    SchedulingRule rule_;
    std::set<pid_t> threads_;      // These threads have called look().
    std::optional<Turns> before_;  // of those threads, since they began
    Scheduling applied_ = Scheduling::batch;
};

}  // namespace raftbus
