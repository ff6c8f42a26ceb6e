// SPDX-License-Identifier: MPL-2.0
// overdue_writes: lets a retry wait for its first attempt, instead of entering the log again.
//
// A proposal is overdue once one of its clients was told TIMEOUT. A write with the same author,
// session and number then joins that proposal, and gets its outcome. Forgetting a proposal is
// always safe: its retries become ordinary writes, and the session executes each number once.
//
// Invariants: every place refers to a known proposal, and these have at most kWritesMax writes.
// Owns: the overdue proposals and their retries. Must not know: how a write is proposed.
#pragma once

#include <map>
#include <string>
#include <utility>
#include <vector>

#include "actors/gateway/requests/write_pacer.hpp"
#include "messages/raft/raft.hpp"
#include "storage/commands/command.hpp"

namespace raftbus {

class OverdueWrites {
public:
    static constexpr std::size_t kWritesMax = 65'536;

    struct Retry {
        WritePacer::Write write;
        ProposalNumber proposal;     // The proposal of the first attempt.
        std::uint32_t position = 0;  // The place of the first attempt in that proposal.
        std::uint32_t count = 0;     // The number of commands in that proposal.
        RAFTBUS_STATE(write, proposal, position, count);
    };

    bool empty() const { return proposals_.empty(); }
    bool has_retries() const { return !retries_.empty(); }

    // Does nothing if the proposal is known, or if the limit is reached.
    void add(const Propose& proposal, Moment now);
    // Returns true if an overdue proposal holds an attempt of this command.
    bool has_attempt_of(const Command& command) const;
    // Requires has_attempt_of(command).
    void join(const Command& command, WritePacer::Write write);
    // Forgets the proposals from `first` to `last`, and returns their retries.
    std::vector<Retry> take(ProposalNumber first, ProposalNumber last);
    // Returns the newest proposal that has been overdue since before `time`, or zero.
    ProposalNumber overdue_before(Moment time) const;
    // Frees the retries that have been answered.
    void prune(const InFlight& in_flight);

private:
    using WriteId = std::pair<std::uint64_t, std::uint64_t>;  // A session and a number.
    struct Place {
        ProposalNumber proposal;
        std::uint32_t position = 0;
        std::string author;
        std::uint32_t rotations = 0;  // As in Author.
        RAFTBUS_STATE(proposal, position, author, rotations);
    };
    struct Overdue {
        Moment since;
        std::uint32_t count = 0;
        std::vector<WriteId> writes = {};  // Those whose places refer to this proposal.
        RAFTBUS_STATE(since, count, writes);
    };

    std::map<ProposalNumber, Overdue> proposals_;
    std::map<WriteId, Place> places_;
    std::vector<Retry> retries_;  // In the order of their arrival.
    std::uint64_t count_ = 0;     // The sum over proposals_.
    RAFTBUS_STATE(proposals_, places_, retries_, count_);
};

}  // namespace raftbus
