// SPDX-License-Identifier: MPL-2.0
#include "library/embedded/late_callbacks.hpp"

#include "base/os/clock.hpp"

namespace raftbus::embedded {

bool LateCallbacks::run(std::function<void()> callback) {
    std::deque<std::function<void()>> chain;
    std::unique_lock lock(mutex_);
    const auto [entry, outermost] = chains_.try_emplace(std::this_thread::get_id(), &chain);
    lock.unlock();
    if (!outermost) {
        entry->second->push_back(std::move(callback));
        return true;
    }
    callback();
    const Moment deadline = steady_now() + kChainTimeMax;
    while (!chain.empty() && !cuts_chains_ && steady_now() < deadline) {
        callback = std::move(chain.front());
        chain.pop_front();
        callback();
    }
    lock.lock();
    chains_.erase(entry);
    return chain.empty() || cuts_chains_.exchange(true);
}

}  // namespace raftbus::embedded
