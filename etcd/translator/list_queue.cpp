// SPDX-License-Identifier: MPL-2.0
#include "etcd/translator/list_queue.hpp"

#include <algorithm>
#include <utility>

#include "etcd/translator/exchange.hpp"
#include "etcd/translator/failures.hpp"

namespace raftbus::etcd {

void ListQueue::wait(Exchange& exchange, std::optional<Moment> deadline, Moment now) {
    if (waiting_.empty()) admitted_at_.fill(now);  // A pause is no part of a list's time.
    waiting_[exchange.call().route.number].push_back({exchange.weak_from_this(), now, deadline});
}

void ListQueue::admit_due(Moment now) {
    while (due()) {
        auto next = waiting_.upper_bound(last_route_);
        if (next == waiting_.end()) next = waiting_.begin();
        const std::uint64_t route = next->first;
        const Waiting first = std::move(next->second.front());
        next->second.pop_front();
        if (next->second.empty()) waiting_.erase(next);

        const std::shared_ptr<Exchange> exchange = first.exchange.lock();
        if (!exchange || !exchange->open()) continue;
        if (first.deadline && !waiting_.empty() &&
            list_time_.too_late(first.since, *first.deadline, now)) {
            exchange->finish(final_too_many_requests());
            continue;
        }
        last_route_ = route;
        list_time_.served(admitted_at_.front(), now);
        std::shift_left(admitted_at_.begin(), admitted_at_.end(), 1);
        admitted_at_.back() = now;
        exchange->on_admitted(ticket_);
    }
}

}  // namespace raftbus::etcd
