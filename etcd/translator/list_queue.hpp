// SPDX-License-Identifier: MPL-2.0
// list_queue: admits the calls that collect large responses, a few at a time. Connections take
// turns, and the calls of one connection keep their order. No call is admitted while the lists'
// share of the budget is in use. A call that is too late at its turn is refused.
//
// Invariant: no connection has an empty queue.
#pragma once

#include <array>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <optional>

#include "base/service_time.hpp"
#include "etcd/translator/budget.hpp"

namespace raftbus::etcd {

class Exchange;

class ListQueue {
public:
    // A call is admitted for as long as it holds its ticket.
    using Ticket = std::shared_ptr<const bool>;

    explicit ListQueue(const Budget& budget) : budget_(budget) {}

    // Returns null if the call has to wait.
    Ticket try_enter() const { return waiting_.empty() && has_room() ? ticket_ : nullptr; }
    bool has_waiting() const { return !waiting_.empty(); }
    // Only a call with a `deadline` can be refused.
    void wait(Exchange& exchange, std::optional<Moment> deadline, Moment now);

    // Returns true if a waiting call may enter.
    bool due() const { return !waiting_.empty() && has_room(); }
    void admit_due(Moment now);

private:
    static constexpr long kAdmittedMax = 2;

    struct Waiting {
        std::weak_ptr<Exchange> exchange;
        Moment since;
        std::optional<Moment> deadline;
    };

    bool has_room() const {
        return ticket_.use_count() - 1 < kAdmittedMax && !budget_.full(Pool::lists);
    }

    const Budget& budget_;
    const Ticket ticket_ = std::make_shared<const bool>();  // Each admitted call has a copy.
    std::map<std::uint64_t, std::deque<Waiting>> waiting_;  // By the route of the connection.
    std::uint64_t last_route_ = 0;                          // It has had the last turn.
    ServiceTime list_time_;
    // The times of the last admissions, oldest first. A call takes about as long as these span.
    std::array<Moment, kAdmittedMax> admitted_at_{};
};

}  // namespace raftbus::etcd
