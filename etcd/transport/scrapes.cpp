// SPDX-License-Identifier: MPL-2.0
#include "etcd/transport/scrapes.hpp"

#include <utility>

namespace raftbus::etcd {

void Scrapes::start(std::function<std::string()> collect) {
    collect_ = std::move(collect);
    thread_.start("raftbus-metrics");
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
    thread_.post([this] {
        collected_.post([this, text = collect_()] {
            for (const OnText& then : std::exchange(served_, {})) then(text);
            begin_collection();
        });
    });
}

}  // namespace raftbus::etcd
