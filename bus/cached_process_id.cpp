// SPDX-License-Identifier: MPL-2.0
#include "bus/cached_process_id.hpp"

#include <pthread.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <atomic>

namespace raftbus {
namespace {

std::atomic<pid_t> known_process_id = 0;  // Zero means that the kernel must be asked.

// Until this variable is initialized, nothing is cached.
const bool kForgottenAtFork = ::pthread_atfork(nullptr, nullptr, [] { known_process_id = 0; }) == 0;

}  // namespace

pid_t cached_process_id() noexcept {
    if (const pid_t known = known_process_id.load(std::memory_order_relaxed)) return known;
    const auto id = static_cast<pid_t>(::syscall(SYS_getpid));
    if (kForgottenAtFork) known_process_id.store(id, std::memory_order_relaxed);
    return id;
}

// It is weak, because a program with a user's machine has a definition for its simulator.
extern "C" [[gnu::weak, gnu::visibility("default")]] pid_t getpid() noexcept {
    return cached_process_id();
}

}  // namespace raftbus
