// SPDX-License-Identifier: MPL-2.0
// fixed_clock: lets the simulator choose the time that a user's machine reads, and notice that the
// machine reads it. Only programs with a user's machine contain this code.
#pragma once

#include <functional>

#include "messages/duration.hpp"

namespace raftbus::cli {

// Runs `call` while clock_gettime(), gettimeofday() and time() return `time` to this thread. The
// clocks of std::chrono use the first of them. Returns true if `call` has read a clock.
bool run_with_fixed_clock(Duration time, const std::function<void()>& call);

}  // namespace raftbus::cli
