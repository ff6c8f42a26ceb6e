// SPDX-License-Identifier: MPL-2.0
#include "actors/replicator/leader/heartbeat_rounds.hpp"

#include "messages/check.hpp"

namespace raftbus {

Round HeartbeatRounds::begin(Moment now, std::optional<LogIndex> commit) {
    newest_ = newest_.next();
    // The oldest are kept: with many rounds under way, a promise must still find one of its own.
    if (unpromised_.size() < kUnpromisedMax) unpromised_.push_back({newest_, now});
    if (commit) reads_.round_started(newest_, *commit);
    return newest_;
}

std::vector<WaitingRead> HeartbeatRounds::confirm(Round round) {
    CHECK(round <= newest_, "only a round that was sent is answered");
    return reads_.confirmed(round);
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
