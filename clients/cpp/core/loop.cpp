// SPDX-License-Identifier: MPL-2.0
#include "clients/cpp/core/loop.hpp"

#include <algorithm>
#include <utility>

namespace raftbus::v1::detail {

void Loop::turn(Duration at_most) {
    if (!timers_.empty()) at_most = std::min(at_most, timers_.begin()->first - steady_now());
    const auto sleep = std::chrono::ceil<std::chrono::milliseconds>(std::max(at_most, {}));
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

void Loop::tell_news() {
    std::vector<Timer*> awaiting;
    for (const auto& [due, timer] : timers_)
        if (timer->awaits_news_) awaiting.push_back(timer);
    for (Timer* timer : awaiting) timer->start_at({}, std::move(timer->action_));
}

void Timer::start(Duration delay, Action action) {
    start_at(steady_now() + delay, std::move(action));
}

void Timer::start_at(Moment due, Action action) {
    stop();
    action_ = std::move(action);
    awaits_news_ = false;
    place_ = loop_.timers_.emplace_hint(loop_.timers_.end(), due, this);
}

void Timer::await_news(Duration at_most, Action action) {
    start(at_most, std::move(action));
    awaits_news_ = true;
}

void Timer::stop() {
    if (place_) loop_.timers_.erase(*place_);
    place_.reset();
}

}  // namespace raftbus::v1::detail
