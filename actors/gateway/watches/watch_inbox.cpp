// SPDX-License-Identifier: MPL-2.0
#include "actors/gateway/watches/watch_inbox.hpp"

#include <utility>

namespace raftbus {
namespace {

std::uint64_t weight_of_update(const WatchInbox::Update& update) {
    const auto* events = std::get_if<WatchEvents>(&update);
    if (!events) return 0;
    std::uint64_t weight = events->shares.size();
    for (const WatchEvent& event : events->events) weight += WatchInbox::weight_of(event) - 1;
    for (const WatchShare& share : events->shares) weight += share.events.size();
    return weight;
}

}  // namespace

void WatchInbox::push(Update update) {
    waiting_weight_ += weight_of_update(update);
    updates_.push_back(std::move(update));
}

void WatchInbox::pop() {
    waiting_weight_ -= weight_of_update(updates_.front());
    updates_.pop_front();
}

void WatchInbox::clear() {
    updates_.clear();
    waiting_weight_ = 0;
    next_share_ = 0;
}

}  // namespace raftbus
