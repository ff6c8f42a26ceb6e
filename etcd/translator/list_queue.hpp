// SPDX-License-Identifier: MPL-2.0
// list_queue: admits the calls that collect large responses, a few at a time and in the order of
// their arrival. No call is admitted while the lists' share of the budget is in use.
#pragma once

#include <deque>
#include <memory>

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
    void wait(std::weak_ptr<Exchange> exchange) { waiting_.push_back(std::move(exchange)); }

    // Returns true if the first waiting call may enter.
    bool due() const { return !waiting_.empty() && has_room(); }
    // Removes that call, which is null if it no longer exists, and returns it with its ticket.
    std::pair<std::shared_ptr<Exchange>, Ticket> admit() {
        std::shared_ptr<Exchange> first = waiting_.front().lock();
        waiting_.pop_front();
        return {std::move(first), ticket_};
    }

private:
    static constexpr long kAdmittedMax = 2;

    bool has_room() const {
        return ticket_.use_count() - 1 < kAdmittedMax && !budget_.full(Pool::lists);
    }

    const Budget& budget_;
    const Ticket ticket_ = std::make_shared<const bool>();  // Each admitted call has a copy.
    std::deque<std::weak_ptr<Exchange>> waiting_;
};

}  // namespace raftbus::etcd
