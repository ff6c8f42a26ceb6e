// SPDX-License-Identifier: MPL-2.0
// exit_hook: stops an embedded node in exit(), before the static objects that it needs are gone.
#pragma once

#include <functional>

namespace raftbus::embedded {

// exit() runs the function before it destroys any static object that is older than the hook.
//
// Invariants: the function runs at most once, not in a child of fork(), and not after the hook's
// destructor has returned.
class ExitHook {
public:
    explicit ExitHook(std::function<void()> at_exit);
    ExitHook(ExitHook&&) = delete;
    ~ExitHook();

private:
    const std::function<void()> at_exit_;
};

}  // namespace raftbus::embedded
