// SPDX-License-Identifier: MPL-2.0
// confirmations: how recently this node's keyring was known to be the cluster's.
//
// It asks the leader for a read index (Diss. §6.4). Once that index is applied here, this node
// knows every revocation that was acknowledged before it asked. A heartbeat would show less: the
// leader may be deposed, and the state may lag. A value. Must not know: the keyring, messages.
#pragma once

#include <algorithm>
#include <deque>
#include <optional>

#include "base/types.hpp"

namespace raftbus {

class Confirmations {
public:
    static constexpr Duration kEvery = std::chrono::milliseconds(200);

    // Questions are numbered from `before` on, which is drawn anew when the process starts.
    explicit Confirmations(ReadNumber before) : asked_(before), confirmed_(before) {}

    ReadNumber ask(Moment now) {
        constexpr std::size_t kOpenMax = 64;
        // The oldest ones stay, or a node that lags far would never be confirmed.
        if (open_.size() == kOpenMax) open_.erase(open_.begin() + kOpenMax / 2);
        asked_ = asked_.next();
        open_.push_back({asked_, now, std::nullopt});
        return asked_;
    }
    // Ignores the numbers of others.
    void answered(ReadNumber number, LogIndex index) {
        const auto found = std::ranges::find(open_, number, &Question::number);
        if (found != open_.end()) found->index = index;
        applied(applied_);
    }
    void applied(LogIndex index) {
        applied_ = std::max(applied_, index);
        for (const Question& question : open_)
            if (question.index && *question.index <= applied_) {
                confirmed_ = question.number;
                confirmed_at_ = question.at;
            }
        while (!open_.empty() && open_.front().number <= confirmed_) open_.pop_front();
    }

    ReadNumber asked() const { return asked_; }
    ReadNumber confirmed() const { return confirmed_; }
    bool recent(Moment now, Duration age_max) const {
        return confirmed_at_ && now - *confirmed_at_ < age_max;
    }

private:
    struct Question {
        ReadNumber number;
        Moment at;
        std::optional<LogIndex> index;
        RAFTBUS_STATE(number, at, index);
    };

    std::deque<Question> open_;
    ReadNumber asked_, confirmed_;        // the newest of each
    std::optional<Moment> confirmed_at_;  // when that one was asked
    LogIndex applied_;
    RAFTBUS_STATE(open_, asked_, confirmed_, confirmed_at_, applied_);
};

}  // namespace raftbus
