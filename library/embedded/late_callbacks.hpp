// SPDX-License-Identifier: MPL-2.0
// late_callbacks: runs the callbacks of calls that a stopped node refuses, on the callers' threads.
#pragma once

#include <atomic>
#include <deque>
#include <functional>
#include <map>
#include <mutex>
#include <thread>

#include "base/types.hpp"

namespace raftbus::embedded {

// A callback may repeat its call, whose callback then runs after the first one has returned.
//
// Invariant: two callbacks of this object never nest on one thread.
class LateCallbacks {
public:
    // A chain of calls that lasts this long counts as endless. From then on, the callbacks of calls
    // from such callbacks are dropped, so that stop() returns.
    static constexpr Duration kChainTimeMax = std::chrono::seconds(2);

    // The callback must not throw. Returns false once, when the first chain is cut off.
    bool run(std::function<void()> callback);

private:
    std::mutex mutex_;  // It guards the map. Each chain belongs to its thread.
    std::map<std::thread::id, std::deque<std::function<void()>>*> chains_;
    std::atomic<bool> cuts_chains_ = false;
};

}  // namespace raftbus::embedded
