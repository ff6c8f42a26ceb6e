// SPDX-License-Identifier: MPL-2.0
#include "cli/library/fixed_clock.hpp"

#include <absl/cleanup/cleanup.h>
#include <dlfcn.h>
#include <sys/time.h>

#include <ctime>

namespace raftbus::cli {
namespace {

struct FixedClock {
    Duration time;
    bool read = false;
};

thread_local FixedClock* fixed_clock = nullptr;

// Returns the C library's function, which a definition in this file hides.
template <class Function>
Function* hidden_function(const char* name) {
    return reinterpret_cast<Function*>(::dlsym(RTLD_NEXT, name));
}

timeval read_fixed_clock() {
    constexpr std::int64_t kMicrosecondsPerSecond = 1'000'000;
    fixed_clock->read = true;
    return {fixed_clock->time.count() / kMicrosecondsPerSecond,
            fixed_clock->time.count() % kMicrosecondsPerSecond};
}

}  // namespace

bool run_with_fixed_clock(Duration time, const std::function<void()>& call) {
    FixedClock clock{time};
    fixed_clock = &clock;
    const absl::Cleanup end = [] { fixed_clock = nullptr; };
    call();
    return clock.read;
}

extern "C" int clock_gettime(clockid_t clock, timespec* now) noexcept {
    static auto* const real = hidden_function<int(clockid_t, timespec*)>("clock_gettime");
    if (fixed_clock == nullptr) return real(clock, now);
    const timeval time = read_fixed_clock();
    *now = {time.tv_sec, time.tv_usec * 1'000 + time.tv_usec % 997};
    return 0;
}

extern "C" int gettimeofday(timeval* now, void* zone) noexcept {
    static auto* const real = hidden_function<int(timeval*, void*)>("gettimeofday");
    if (fixed_clock == nullptr) return real(now, zone);
    *now = read_fixed_clock();
    return 0;
}

extern "C" time_t time(time_t* now) noexcept {
    static auto* const real = hidden_function<time_t(time_t*)>("time");
    if (fixed_clock == nullptr) return real(now);
    const time_t seconds = read_fixed_clock().tv_sec;
    if (now != nullptr) *now = seconds;
    return seconds;
}

}  // namespace raftbus::cli
