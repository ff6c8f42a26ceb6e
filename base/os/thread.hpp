// SPDX-License-Identifier: MPL-2.0
// thread: what every thread of a node does first.
#pragma once

#include <pthread.h>
#include <sched.h>

#include <csignal>
#include <memory>
#include <string>

namespace raftbus {

// Pins the calling thread to that processor. False: the system refuses.
inline bool pin_thread(int cpu) {
    cpu_set_t cpus;
    CPU_ZERO(&cpus);
    CPU_SET(static_cast<std::size_t>(cpu), &cpus);
    return pthread_setaffinity_np(pthread_self(), sizeof cpus, &cpus) == 0;
}

// The signals that a thread's own fault raises. If one of them is blocked, the kernel or a newer
// glibc's abort() ends the process without calling a handler.
inline constexpr int kFaultSignals[] = {SIGSEGV, SIGBUS, SIGFPE, SIGILL, SIGABRT};

// Gives the calling thread a stack for signal handlers, so that they run after an overflow of its
// own. A thread that has one, such as a sanitizer's, keeps that.
inline void use_signal_stack() {
    struct SignalStack {
        SignalStack() {
            constexpr std::size_t kBytes = 64 << 10;
            stack_t stack = {};
            if (sigaltstack(nullptr, &stack) != 0 || !(stack.ss_flags & SS_DISABLE)) return;
            memory = std::make_unique_for_overwrite<char[]>(kBytes);
            stack = {.ss_sp = memory.get(), .ss_flags = 0, .ss_size = kBytes};
            sigaltstack(&stack, nullptr);
        }
        ~SignalStack() {
            const stack_t none = {.ss_flags = SS_DISABLE};
            if (memory) sigaltstack(&none, nullptr);
        }
        std::unique_ptr<char[]> memory;
    };
    thread_local const SignalStack of_this_thread;
}

// It is true on each thread that has called enter_thread().
inline thread_local bool is_node_thread = false;

// Names the thread for the system's tools (15 characters are kept), and leaves all signals to the
// main thread, except for those of its own faults.
inline void enter_thread(const std::string& name) {
    is_node_thread = true;
    sigset_t all;
    sigfillset(&all);
    for (const int fault : kFaultSignals) sigdelset(&all, fault);
    pthread_sigmask(SIG_SETMASK, &all, nullptr);
    use_signal_stack();
    pthread_setname_np(pthread_self(), name.substr(0, 15).c_str());
}

}  // namespace raftbus
