// SPDX-License-Identifier: MPL-2.0
// heartbeat_rounds: the numbered rounds of heartbeats of one leadership, and what a majority's
// answers to them confirm: that this node still led when the round was sent. A value.
//
// Owns: when each round was sent; the reads that wait for one (Raft §8, Diss. §6.4); the time from
// which a lease counts (Diss. §6.4.1). Must not know: peers, what a majority is.
//
// A linearizable read is answered once a majority has answered a round that began after the read
// arrived, and with the commit index of that moment. Rounds are numbered, so a late answer to an
// earlier round confirms nothing. A follower that has asked for the read need not answer: its
// question confirms that read, and no other.
#pragma once

#include <absl/functional/function_ref.h>

#include <deque>
#include <optional>
#include <vector>

#include "base/fields.hpp"
#include "base/types.hpp"
#include "messages/envelope.hpp"

namespace raftbus {

// A follower that was in the leader's term when it forwarded a read.
struct Asker {
    NodeId node;             // 0: there is no such follower
    std::uint64_t disk = 0;  // The id of its data directory.
    bool operator==(const Asker&) const = default;
    RAFTBUS_STATE(node, disk);
};

struct WaitingRead {
    Envelope asked;
    ReadNumber read;
    Moment arrived;
    LogIndex index;  // the answer: the commit index
    Asker asker;
    RAFTBUS_STATE(asked, read, arrived, index, asker);
};

class HeartbeatRounds {
public:
    // Begins the next round and returns its number. It serves all reads that have arrived, which
    // will be answered with this commit index. Without one they wait for a later round.
    Round begin(Moment now, std::optional<LogIndex> commit);
    // Returns the reads that are confirmed, in order of arrival. `answered_with` returns the newest
    // round that a majority has answered, if the given asker counts as having answered all rounds.
    std::vector<WaitingRead> confirm(absl::FunctionRef<Round(const Asker&)> answered_with);
    // A majority has answered `round` and promised to vote for nobody for as long as a lease lasts.
    void promise(Round round);
    Round newest() const { return newest_; }

    void add(WaitingRead read) { arrived_.push_back(std::move(read)); }
    // Some reads wait for a round to begin.
    bool wanted() const { return !arrived_.empty(); }
    // Returns the oldest read whose round has begun and is not confirmed; null if there is none.
    const WaitingRead* oldest_unconfirmed() const {
        return in_round_.empty() ? nullptr : &in_round_.front().read;
    }
    // These two return what all reads of the last round with reads have in common, or else 0. Some
    // read must be unconfirmed.
    Asker common_asker() const;
    RequestId common_request() const;
    // Returns all reads that wait, to be refused.
    std::vector<WaitingRead> abandon();

    // A lease of this length has not run out.
    bool lease_holds(Duration lease, Moment now) const;
    // There is no lease until a majority of the new configuration has answered.
    void configuration_changed() { promised_at_ = Moment(); }

private:
    struct Sent {
        Round round;
        Moment when;
        RAFTBUS_STATE(round, when);
    };
    struct InRound {
        Round round;
        WaitingRead read;
        RAFTBUS_STATE(round, read);
    };
    template <class Part>
    auto common_in_last_round(Part part_of) const;

    Round newest_;
    static constexpr std::size_t kUnpromisedMax = 256;
    std::deque<Sent> unpromised_;       // ascending; of many, only the oldest
    Moment promised_at_;                // when the newest promised round was sent; 0: none is
    std::vector<WaitingRead> arrived_;  // These reads wait for a round to begin.
    std::deque<InRound> in_round_;      // These reads wait for the answers; ascending by round.
    RAFTBUS_STATE(newest_, unpromised_, promised_at_, arrived_, in_round_);
};

}  // namespace raftbus
