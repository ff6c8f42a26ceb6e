// SPDX-License-Identifier: MPL-2.0
#include "actors/replicator/leader/heartbeat_rounds.hpp"

#include <ranges>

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

std::vector<WaitingRead> HeartbeatRounds::confirm(
    absl::FunctionRef<Round(const Asker&)> answered_with) {
    std::vector<WaitingRead> done;
    for (; !in_round_.empty(); in_round_.pop_front()) {
        InRound& oldest = in_round_.front();
        const Round answered = answered_with(oldest.read.asker);
        CHECK(answered <= newest_, "only a round that was sent is answered");
        if (answered < oldest.round) break;
        done.push_back(std::move(oldest.read));
    }
    return done;
}

template <class Part>
auto HeartbeatRounds::common_in_last_round(Part part_of) const {
    CHECK(!in_round_.empty());
    const InRound& last = in_round_.back();
    auto common = part_of(last.read);
    for (const InRound& other : std::views::reverse(in_round_)) {
        if (other.round != last.round) break;
        if (part_of(other.read) != common) return decltype(common)();
    }
    return common;
}

Asker HeartbeatRounds::common_asker() const {
    return common_in_last_round([](const WaitingRead& read) { return read.asker; });
}

RequestId HeartbeatRounds::common_request() const {
    return common_in_last_round([](const WaitingRead& read) { return read.asked.request; });
}

std::vector<WaitingRead> HeartbeatRounds::abandon() {
    std::vector<WaitingRead> all = confirm([this](const Asker&) { return newest_; });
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
