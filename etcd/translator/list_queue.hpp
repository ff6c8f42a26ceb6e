// SPDX-License-Identifier: MPL-2.0
// list_queue: admits the calls that collect large responses, a few at a time and in the order of
// their arrival. No call is admitted while the lists' share of the budget is in use. The queue
// measures its progress, so that a call that would miss its deadline can be refused early.
#pragma once

#include <array>
#include <deque>
#include <memory>
#include <optional>

#include "etcd/translator/budget.hpp"
#include "messages/backlog_forecast.hpp"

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
    // A call with a `deadline` is refused if it would miss that deadline, now or at its turn.
    void wait(Exchange& exchange, std::optional<Moment> deadline, Moment now);

    // Returns true if the first waiting call may enter.
    bool due() const { return !waiting_.empty() && has_room(); }
    void admit_due(Moment now);

private:
    static constexpr long kAdmittedMax = 2;

    struct Waiting {
        std::weak_ptr<Exchange> exchange;
        std::optional<Moment> deadline;
    };

    bool has_room() const {
        return ticket_.use_count() - 1 < kAdmittedMax && !budget_.full(Pool::lists);
    }

    const Budget& budget_;
    const Ticket ticket_ = std::make_shared<const bool>();  // Each admitted call has a copy.
    std::deque<Waiting> waiting_;
    BacklogForecast forecast_;
    // The times of the last admissions, oldest first. A call takes about as long as these span.
    std::array<Moment, kAdmittedMax> admitted_at_{};
};

}  // namespace raftbus::etcd
