// SPDX-License-Identifier: MPL-2.0
// fake_system: lets the simulator choose the time and the process ID that a user's machine reads.
// Only programs that call run() replace these functions of the C library.
#pragma once

#include <functional>

#include "storage/machine/machine_type.hpp"

namespace raftbus::cli {

// Runs `call` while getpid(), clock_gettime(), gettimeofday() and time() return the values of
// `system` to this thread. The clocks of std::chrono use the second function.
void run_with_fake_system(const FakeSystem& system, const std::function<void()>& call);

}  // namespace raftbus::cli
