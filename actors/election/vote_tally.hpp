// SPDX-License-Identifier: MPL-2.0
// vote_tally: the answers to a request for votes, and whether they decide it. A value.
// Must not know: whether it is a pre-vote.
#pragma once

#include <algorithm>
#include <set>
#include <vector>

#include "messages/raft/membership.hpp"

namespace raftbus {

class VoteTally {
public:
    VoteTally() = default;  // for a picture to fill
    explicit VoteTally(const Configuration& configuration)
        : configuration_(configuration), voter_sets_(configuration.voter_sets()) {}

    // Only the first answer of each voter counts, and only if it names the data directory, `disk`,
    // that the voter is bound to.
    void count(NodeId voter, bool granted, std::uint64_t disk = 0) {
        if (!configuration_.counts(voter, disk) || !configuration_.voter(voter)) return;
        if (granted_.contains(voter) || denied_.contains(voter)) return;
        (granted ? granted_ : denied_).insert(voter);
    }
    // A majority granted its vote: in a joint configuration, one of each voter set (Raft §6).
    bool won() const {
        return std::all_of(voter_sets_.begin(), voter_sets_.end(),
                           [&](const auto& set) { return among(set, granted_) * 2 > set.size(); });
    }
    // In one of the voter sets, those that have not refused are no majority.
    bool lost() const {
        return std::any_of(voter_sets_.begin(), voter_sets_.end(), [&](const auto& set) {
            return (set.size() - among(set, denied_)) * 2 <= set.size();
        });
    }

    std::vector<NodeId> voters() const { return configuration_.voters(); }
    const std::set<NodeId>& granted() const { return granted_; }

private:
    static std::size_t among(const std::vector<NodeId>& set, const std::set<NodeId>& answered) {
        return std::count_if(set.begin(), set.end(),
                             [&](NodeId node) { return answered.contains(node); });
    }

    Configuration configuration_;
    std::vector<std::vector<NodeId>> voter_sets_;
    std::set<NodeId> granted_;
    std::set<NodeId> denied_;
    RAFTBUS_STATE(configuration_, voter_sets_, granted_, denied_);
};

}  // namespace raftbus
