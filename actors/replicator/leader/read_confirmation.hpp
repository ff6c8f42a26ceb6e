// SPDX-License-Identifier: MPL-2.0
// read_confirmation: linearizable reads that wait until the leader knows that it still leads (Raft
// §8, Diss. §6.4). A value.
//
// A read is answered once a majority has answered a round of heartbeats that began after the read
// arrived, and with the commit index of that moment. Rounds are numbered, so a late answer to an
// earlier one confirms nothing. Must not know: who has answered.
#pragma once

#include <algorithm>
#include <deque>
#include <vector>

#include "messages/check.hpp"
#include "messages/envelope.hpp"
#include "messages/fields.hpp"
#include "messages/types.hpp"

namespace raftbus {

struct WaitingRead {
    Envelope asked;
    ReadNumber read;
    Moment arrived;
    LogIndex index;  // the answer: the commit index
    RAFTBUS_STATE(asked, read, arrived, index);
};

class ReadConfirmation {
public:
    void add(WaitingRead read) { arrived_.push_back(std::move(read)); }
    bool wants_round() const { return !arrived_.empty(); }
    // The client request that all reads without a round serve; none if there are several.
    RequestId request() const {
        const RequestId first = arrived_.empty() ? RequestId() : arrived_.front().asked.request;
        return std::ranges::all_of(
                   arrived_, [&](const WaitingRead& read) { return read.asked.request == first; })
                   ? first
                   : RequestId();
    }

    // A round begins at this commit index. It serves all reads that have arrived.
    void round_started(Round round, LogIndex commit) {
        CHECK(in_round_.empty() || in_round_.back().round < round, "each round begins once");
        for (WaitingRead& read : arrived_) {
            CHECK(commit >= read.index, "the commit index never falls");
            read.index = commit;
            in_round_.push_back({round, std::move(read)});
        }
        arrived_.clear();
    }
    // A majority has answered `round`: the reads that this confirms, in order of arrival.
    std::vector<WaitingRead> confirmed(Round round) {
        std::vector<WaitingRead> done;
        while (!in_round_.empty() && in_round_.front().round <= round) {
            done.push_back(std::move(in_round_.front().read));
            in_round_.pop_front();
        }
        return done;
    }
    // Returns all reads, to be refused.
    std::vector<WaitingRead> abandon() {
        std::vector<WaitingRead> all = confirmed(Round(~0ULL));
        all.insert(all.end(), arrived_.begin(), arrived_.end());
        arrived_.clear();
        return all;
    }

private:
    struct InRound {
        Round round;
        WaitingRead read;
        RAFTBUS_STATE(round, read);
    };
    std::vector<WaitingRead> arrived_;
    std::deque<InRound> in_round_;
    RAFTBUS_STATE(arrived_, in_round_);
};

}  // namespace raftbus
