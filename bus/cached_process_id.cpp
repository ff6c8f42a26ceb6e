// SPDX-License-Identifier: MPL-2.0
// cached_process_id: answers getpid(2) without a system call.
//
// libzmq calls getpid() whenever it signals or polls a socket, to detect a fork. On a quiet
// cluster, those calls would be a quarter of all system calls. This program therefore defines the
// function itself, and the dynamic linker binds libzmq to that definition.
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

pid_t cached_process_id() noexcept __asm__("getpid");
pid_t cached_process_id() noexcept {
    if (const pid_t known = known_process_id.load(std::memory_order_relaxed)) return known;
    const auto id = static_cast<pid_t>(::syscall(SYS_getpid));
    if (kForgottenAtFork) known_process_id.store(id, std::memory_order_relaxed);
    return id;
}

}  // namespace raftbus
