// SPDX-License-Identifier: MPL-2.0
#include "etcd/translator/list_queue.hpp"

#include <algorithm>
#include <utility>

#include "etcd/translator/exchange.hpp"
#include "etcd/translator/failures.hpp"

namespace raftbus::etcd {

void ListQueue::wait(Exchange& exchange, std::optional<Moment> deadline, Moment now) {
    // After a pause, the next lists may have another size.
    if (waiting_.empty() && now - admitted_at_.back() > BacklogForecast::kStandingWait) {
        forecast_.interrupted(now);
        admitted_at_.fill(now);
    }
    forecast_.contended(now);
    if (deadline && !waiting_.empty() && forecast_.refuses(waiting_.size(), *deadline - now, now))
        return exchange.finish(too_many_lists());
    waiting_.push_back({exchange.weak_from_this(), deadline});
}

void ListQueue::admit_due(Moment now) {
    while (due()) {
        const Waiting first = std::move(waiting_.front());
        waiting_.pop_front();
        const std::shared_ptr<Exchange> exchange = first.exchange.lock();
        if (!exchange || !exchange->open()) continue;
        if (first.deadline && !waiting_.empty() &&
            forecast_.too_late(kAdmittedMax, *first.deadline - now)) {
            exchange->finish(too_many_lists());
            continue;
        }
        forecast_.contended(now);
        forecast_.served(1, now - admitted_at_.front(), now);
        std::shift_left(admitted_at_.begin(), admitted_at_.end(), 1);
        admitted_at_.back() = now;
        exchange->on_admitted(ticket_);
    }
}

}  // namespace raftbus::etcd
