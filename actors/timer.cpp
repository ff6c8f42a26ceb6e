// SPDX-License-Identifier: MPL-2.0
#include "actors/timer.hpp"

#include "base/check.hpp"

namespace raftbus {

void TimerTable::fire(TimerId id) {
    Timer* const timer = id < timers_.size() ? timers_[id] : nullptr;
    if (timer == nullptr || !timer->running_) return;
    timer->running_ = false;
    if (timer->handler_) timer->handler_();
}

Timer::Timer(TimerTable& table, TimerId id, Handler handler)
    : table_(table), id_(id), handler_(std::move(handler)) {
    if (id >= table.timers_.size()) table.timers_.resize(id + 1);
    CHECK(table.timers_[id] == nullptr, "each timer of an actor has its own id");
    table.timers_[id] = this;
}

}  // namespace raftbus
