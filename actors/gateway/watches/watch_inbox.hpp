// SPDX-License-Identifier: MPL-2.0
// watch_inbox: the updates from the state machine that wait for a later turn of the gateway. A
// single change is a thousand events if a thousand clients watch its prefix, so each turn sends
// only a limited number of events.
//
// Owns: the waiting updates, in order, and the budget of the turn. Must not know: clients.
#pragma once

#include <deque>
#include <utility>
#include <variant>

#include "actors/gateway/ids.hpp"
#include "actors/timer.hpp"
#include "base/check.hpp"

namespace raftbus {

// The state machine has sent the events of all entries up to `index`.
struct AppliedUpTo {
    LogIndex index;
    StoreRevision last_change;
    RAFTBUS_STATE(index, last_change);
};

class WatchInbox {
public:
    using Update = std::variant<WatchEvents, Watching, WatchEnded, AppliedUpTo>;

    // `on_turn` is called in each later turn, and must call deliver().
    WatchInbox(TimerTable& timers, Timer::Handler on_turn)
        : timer_(timers, gateway_timer::kMoreNews, std::move(on_turn)) {}

    // An event counts once, and once more for each KiB.
    static std::uint64_t weight_of(const WatchEvent& event) {
        return 1 + event.pairs.size() / 1'024;
    }

    bool empty() const { return updates_.empty(); }
    // Too many events wait already.
    bool full() const { return !empty() && waiting_weight_ >= kWaitingWeightMax; }
    void push(Update update) {
        waiting_weight_ += total_weight(update);
        updates_.push_back(std::move(update));
    }
    // Passes the updates in order to `handle` until it returns false. The update for which it does
    // so stays first.
    template <class Handle>
    void deliver(Handle handle) {
        for (; !empty() && std::visit(handle, updates_.front()); updates_.pop_front())
            waiting_weight_ -= total_weight(updates_.front());
    }
    void clear() {
        updates_.clear();
        waiting_weight_ = next_share_ = 0;
    }

    // Passes the shares of `events` to `send`, as far as the budget of the turn allows. If it
    // returns false, the next call must pass the same events, and continues with the next share.
    template <class Send>
    bool for_each_share(const WatchEvents& events, Send send) {
        CHECK(next_share_ <= events.shares.size());
        for (; next_share_ < events.shares.size(); ++next_share_) {
            if (spent_ >= kWeightPerTurn) return false;
            spend(1);
            send(events.shares[next_share_]);
        }
        next_share_ = 0;
        return true;
    }
    void spend(std::uint64_t weight) { spent_ += weight; }
    // Renews the budget, and asks for another turn if updates wait.
    void end_turn() {
        spent_ = 0;
        if (!empty() && !timer_.running()) timer_.start(Duration(0));
    }

private:
    static constexpr std::uint64_t kWeightPerTurn = 8'192;  // A full turn takes a few milliseconds.
    static constexpr std::uint64_t kWaitingWeightMax = 8 * kWeightPerTurn;

    static std::uint64_t total_weight(const Update& update) {
        const auto* events = std::get_if<WatchEvents>(&update);
        if (!events) return 0;
        std::uint64_t weight = events->shares.size();
        for (const WatchEvent& event : events->events) weight += weight_of(event) - 1;
        for (const WatchShare& share : events->shares) weight += share.events.size();
        return weight;
    }

    std::deque<Update> updates_;
    std::size_t next_share_ = 0;        // The position in the WatchEvents that are being sent.
    std::uint64_t spent_ = 0;           // The weight that was sent in this turn.
    std::uint64_t waiting_weight_ = 0;  // An event in updates_ counts once for each watch.
    Timer timer_;
    RAFTBUS_STATE(updates_, next_share_, spent_, waiting_weight_, timer_);
};

}  // namespace raftbus
