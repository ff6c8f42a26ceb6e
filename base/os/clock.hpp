// SPDX-License-Identifier: MPL-2.0
// clock: a node's two clocks, which actors read only through their Context; and the processor time
// of its threads, which actors do not read.
#pragma once

#include <ctime>

#include "base/types.hpp"

namespace raftbus {

namespace detail {
inline std::int64_t read_us(clockid_t clock) {
    timespec now{};
    clock_gettime(clock, &now);
    return std::int64_t(now.tv_sec) * 1'000'000 + now.tv_nsec / 1'000;
}
}  // namespace detail

// Never goes back, and advances while the machine is suspended: leases and promises are measured by
// it.
inline Moment steady_now() {
    return Moment(Duration(detail::read_us(CLOCK_BOOTTIME)));
}

// The same as a clock of std::chrono, whose steady_clock stops while the machine is suspended.
struct BootClock {
    using duration = std::chrono::nanoseconds;
    using time_point = std::chrono::time_point<BootClock>;
    static time_point now() { return time_point(steady_now().time_since_epoch()); }
};

// The system's idea of the time of day; may jump.
inline WallTime wall_now() {
    return WallTime(detail::read_us(CLOCK_REALTIME));
}

// The form in which libzmq takes durations.
inline int milliseconds_of(Duration duration) {
    return static_cast<int>(
        std::chrono::duration_cast<std::chrono::milliseconds>(duration).count());
}

// Processor time that the calling thread has used. Costs a system call.
inline Duration thread_time() {
    return Duration(detail::read_us(CLOCK_THREAD_CPUTIME_ID));
}

}  // namespace raftbus
