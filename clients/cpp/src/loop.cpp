// SPDX-License-Identifier: MPL-2.0
#include "clients/cpp/src/loop.hpp"

#include <algorithm>

namespace raftbus::v1::detail {

void Loop::turn() {
    // poll() does not count the time in which the machine is suspended; the timers' clock does.
    constexpr Duration kSleepMax = std::chrono::seconds(1);
    const Duration due = timers_.empty() ? kSleepMax : timers_.begin()->first - steady_now();
    const auto sleep = std::chrono::ceil<std::chrono::milliseconds>(std::clamp(due, {}, kSleepMax));
    polled_.clear();
    for (const auto& [fd, action] : readers_) polled_.push_back({fd, POLLIN, 0});
    ::poll(polled_.data(), polled_.size(), static_cast<int>(sleep.count()));

    // Taken before any action runs: a slow callback must not time out a reply that has arrived.
    const Moment now = steady_now();
    for (const pollfd& polled : polled_) {
        if (polled.revents == 0) continue;
        const auto reader = readers_.find(polled.fd);
        if (reader != readers_.end()) Action(reader->second)();  // it may remove itself
    }
    while (!timers_.empty() && timers_.begin()->first <= now) {
        Timer& timer = *timers_.begin()->second;
        timer.stop();
        std::exchange(timer.action_, {})();
    }
}

void Timer::start(Duration delay, Action action) {
    stop();
    action_ = std::move(action);
    place_ = loop_.timers_.emplace_hint(loop_.timers_.end(), steady_now() + delay, this);
}

void Timer::stop() {
    if (place_) loop_.timers_.erase(*place_);
    place_.reset();
}

}  // namespace raftbus::v1::detail
