// SPDX-License-Identifier: MPL-2.0
#include "etcd/transport/scrapes.hpp"

#include <utility>

#include "base/os/thread.hpp"

namespace raftbus::etcd {

std::jthread Scrapes::start(std::function<std::string()> collect) {
    return std::jthread([this, collect = std::move(collect)](const std::stop_token& stop) {
        enter_thread("raftbus-metrics");
        std::unique_lock lock(mutex_);
        while (asked_.wait(lock, stop, [this] { return wanted_; }) && !stop.stop_requested()) {
            wanted_ = false;
            lock.unlock();
            std::string text = collect();
            lock.lock();
            text_ = std::move(text);
            wake_();
        }
    });
}

bool Scrapes::ask(OnText then) {
    constexpr std::size_t kWaitingMax = 64;
    if (waiting_.size() >= kWaitingMax) return false;
    waiting_.push_back(std::move(then));
    begin_collection();
    return true;
}

void Scrapes::begin_collection() {
    if (!served_.empty() || waiting_.empty()) return;
    served_ = std::exchange(waiting_, {});
    const std::scoped_lock lock(mutex_);
    wanted_ = true;
    asked_.notify_one();
}

void Scrapes::deliver() {
    if (served_.empty()) return;
    std::unique_lock lock(mutex_);
    const std::optional<std::string> text = std::exchange(text_, std::nullopt);
    lock.unlock();
    if (!text) return;
    for (const OnText& then : std::exchange(served_, {})) then(*text);
    begin_collection();
}

}  // namespace raftbus::etcd
