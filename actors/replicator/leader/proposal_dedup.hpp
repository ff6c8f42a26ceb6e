// SPDX-License-Identifier: MPL-2.0
// proposal_dedup: how one gateway's proposals were answered here. A value.
//
// Each proposal has one answer in the life of a process: accepted, or the reason why not. All its
// copies get the same answer, whether the gateway repeated it after a broken connection or the
// network did. So a gateway can rely on a refusal: no copy was appended, and none will be.
// Must not know: what a proposal holds.
#pragma once

#include <deque>
#include <map>
#include <optional>

#include "base/types.hpp"
#include "messages/raft/raft.hpp"

namespace raftbus {

class ProposalDedup {
public:
    // A copy may arrive when the gateway has long had its answer: by an old connection, say.
    static constexpr std::size_t kRememberedMax = 16 * kProposalsOutstandingMax;
    static_assert(kRememberedMax >= 2 * kProposalsOutstandingMax,
                  "all that an old and a new connection can carry");

    struct Answer {
        std::optional<Refusal> refused;  // nullopt: accepted
        RAFTBUS_STATE(refused);
    };

    // Null if it was not answered yet.
    const Answer* find(ProposalNumber proposal) const {
        const auto found = answers_.find(proposal);
        return found == answers_.end() ? nullptr : &found->second;
    }
    // The first answer stays.
    void add(ProposalNumber proposal, Answer answer) {
        if (answers_.emplace(proposal, answer).second) release(proposal);
    }
    // The proposal is accepted and waits. It is remembered however many others pass it.
    void keep(ProposalNumber proposal) { answers_.emplace(proposal, Answer()); }
    // It no longer waits, and is the newest of those that will be forgotten.
    void release(ProposalNumber proposal) {
        in_order_.push_back(proposal);
        if (in_order_.size() > kRememberedMax) {
            answers_.erase(in_order_.front());
            in_order_.pop_front();
        }
    }

private:
    std::map<ProposalNumber, Answer> answers_;
    std::deque<ProposalNumber> in_order_;
    RAFTBUS_STATE(answers_, in_order_);
};

}  // namespace raftbus
