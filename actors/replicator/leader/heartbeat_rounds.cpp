// SPDX-License-Identifier: MPL-2.0
#include "actors/replicator/leader/heartbeat_rounds.hpp"

#include <algorithm>

#include "base/check.hpp"

namespace raftbus {

Round HeartbeatRounds::begin(Moment now, std::optional<LogIndex> commit) {
    newest_ = newest_.next();
    // The oldest are kept: with many rounds under way, a promise must still find one of its own.
    if (unpromised_.size() < kUnpromisedMax) unpromised_.push_back({newest_, now});
    if (!commit) return newest_;
    for (WaitingRead& read : arrived_) {
        CHECK(*commit >= read.index, "the commit index never falls");
        read.index = *commit;
        in_round_.push_back({newest_, std::move(read)});
    }
    arrived_.clear();
    return newest_;
}

std::vector<WaitingRead> HeartbeatRounds::confirm(Round round) {
    CHECK(round <= newest_, "only a round that was sent is answered");
    std::vector<WaitingRead> done;
    for (; !in_round_.empty() && in_round_.front().round <= round; in_round_.pop_front())
        done.push_back(std::move(in_round_.front().read));
    return done;
}

RequestId HeartbeatRounds::request() const {
    const RequestId first = arrived_.empty() ? RequestId() : arrived_.front().asked.request;
    const auto same = [&](const WaitingRead& read) { return read.asked.request == first; };
    return std::ranges::all_of(arrived_, same) ? first : RequestId();
}

std::vector<WaitingRead> HeartbeatRounds::abandon() {
    std::vector<WaitingRead> all = confirm(newest_);
    all.append_range(arrived_);
    arrived_.clear();
    return all;
}

void HeartbeatRounds::promise(Round round) {
    while (!unpromised_.empty() && unpromised_.front().round <= round) {
        promised_at_ = unpromised_.front().when;
        unpromised_.pop_front();
    }
}

// Diss. §6.4.1: counted from when the round was sent, not from when it was answered.
bool HeartbeatRounds::lease_holds(Duration lease, Moment now) const {
    return promised_at_ != Moment() && now < promised_at_ + lease;
}

}  // namespace raftbus
