// SPDX-License-Identifier: MPL-2.0
#include "library/embedded/exit_hook.hpp"

#include <unistd.h>

#include <cstdio>
#include <cstdlib>
#include <mutex>
#include <new>
#include <utility>
#include <vector>

namespace raftbus::embedded {
namespace {

struct ExitHooks {
    const pid_t process = ::getpid();
    std::mutex mutex;
    std::vector<const std::function<void()>*> functions;
};

// The list is never destroyed, because a global node may outlive any other static object.
ExitHooks& exit_hooks() {
    static auto* const hooks = new ExitHooks;
    return *hooks;
}

// In a child of fork(), RocksDB's static objects would wait for ever for the parent's threads.
// exit() runs this newest handler next, and only on_exit() provides the status.
void skip_older_exit_handlers() {
#ifdef __GLIBC__
    const auto end_process = [](int status, void* /*argument*/) {
        std::fflush(nullptr);
        ::_exit(status);
    };
    ::on_exit(end_process, nullptr);
#endif
}

void run_exit_hooks() {
    ExitHooks& hooks = exit_hooks();
    if (hooks.process != ::getpid()) return skip_older_exit_handlers();
    const std::scoped_lock lock(hooks.mutex);
    for (const auto* const function : std::exchange(hooks.functions, {})) (*function)();
}

}  // namespace

// Each hook registers again, because its node may have created further static objects.
ExitHook::ExitHook(std::function<void()> at_exit) : at_exit_(std::move(at_exit)) {
    const std::scoped_lock lock(exit_hooks().mutex);
    if (std::atexit(run_exit_hooks) != 0) throw std::bad_alloc();
    exit_hooks().functions.push_back(&at_exit_);
}

ExitHook::~ExitHook() {
    const std::scoped_lock lock(exit_hooks().mutex);
    std::erase(exit_hooks().functions, &at_exit_);
}

}  // namespace raftbus::embedded
