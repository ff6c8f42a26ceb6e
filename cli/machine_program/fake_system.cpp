// SPDX-License-Identifier: MPL-2.0
#include "cli/machine_program/fake_system.hpp"

#include <absl/cleanup/cleanup.h>
#include <dlfcn.h>
#include <sys/time.h>
#include <unistd.h>

#include <ctime>

#include "bus/cached_process_id.hpp"

namespace raftbus::cli {
namespace {

thread_local const FakeSystem* fake_system = nullptr;

// Returns the C library's function, which a definition in this file hides.
template <class Function>
Function* hidden_function(const char* name) {
    return reinterpret_cast<Function*>(::dlsym(RTLD_NEXT, name));
}

timeval read_fake_clock() {
    constexpr std::int64_t kMicrosecondsPerSecond = 1'000'000;
    return {fake_system->time.count() / kMicrosecondsPerSecond,
            fake_system->time.count() % kMicrosecondsPerSecond};
}

}  // namespace

void run_with_fake_system(const FakeSystem& system, const std::function<void()>& call) {
    fake_system = &system;
    const absl::Cleanup end = [] { fake_system = nullptr; };
    call();
}

extern "C" [[gnu::visibility("default")]] pid_t getpid() noexcept {
    return fake_system == nullptr ? cached_process_id() : fake_system->process_id;
}

extern "C" [[gnu::visibility("default")]] int clock_gettime(clockid_t clock,
                                                            timespec* now) noexcept {
    static auto* const real = hidden_function<int(clockid_t, timespec*)>("clock_gettime");
    if (fake_system == nullptr) return real(clock, now);
    const timeval time = read_fake_clock();
    *now = {time.tv_sec, time.tv_usec * 1'000 + time.tv_usec % 997};
    return 0;
}

extern "C" [[gnu::visibility("default")]] int gettimeofday(timeval* now, void* zone) noexcept {
    static auto* const real = hidden_function<int(timeval*, void*)>("gettimeofday");
    if (fake_system == nullptr) return real(now, zone);
    *now = read_fake_clock();
    return 0;
}

extern "C" [[gnu::visibility("default")]] time_t time(time_t* now) noexcept {
    static auto* const real = hidden_function<time_t(time_t*)>("time");
    if (fake_system == nullptr) return real(now);
    const time_t seconds = read_fake_clock().tv_sec;
    if (now != nullptr) *now = seconds;
    return seconds;
}

}  // namespace raftbus::cli
