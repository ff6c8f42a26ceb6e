// SPDX-License-Identifier: MPL-2.0
// leader_changes: the terms whose leader this node came to know, counted by what became of the
// leader before. A value. Must not know: how elections work.
#pragma once

#include <utility>
#include <vector>

#include "messages/local/reports.hpp"

namespace raftbus {

class LeaderChanges {
public:
    // The first reason counts, unless the same leader is found again.
    void lost(LeaderLoss why) {
        if (why_ == LeaderLoss::newer_term) why_ = why;
    }
    void found(Term term) {
        if (std::exchange(led_, term) != term) ++counts_[static_cast<std::size_t>(why_)];
        why_ = LeaderLoss::newer_term;
    }
    // By LeaderLoss.
    const std::vector<std::uint64_t>& counts() const { return counts_; }

private:
    Term led_;
    LeaderLoss why_ = LeaderLoss::start;
    std::vector<std::uint64_t> counts_ = std::vector<std::uint64_t>(std::size(kLeaderLossNames));
    RAFTBUS_STATE(led_, why_, counts_);
};

}  // namespace raftbus
