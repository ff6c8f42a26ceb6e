// SPDX-License-Identifier: MPL-2.0
// failover: when a node campaigns without waiting for its election timeout. Pure.
//
// Owns: the pauses, and the order in which the survivors of a leader take turns.
#pragma once

#include <algorithm>
#include <set>
#include <vector>

#include "base/check.hpp"
#include "base/types.hpp"

namespace raftbus {

// How long each survivor leaves to the one before it: longer than an election on one machine takes,
// shorter than anybody would call an outage.
inline constexpr Duration kTurn = std::chrono::milliseconds(20);
// The pause after a campaign that was refused, doubled with each one in a row.
inline constexpr Duration kRetryFirst = std::chrono::milliseconds(15);
inline constexpr unsigned kRetryDoublings = 8;
static_assert(kRetryFirst > Duration(0), "Context::random needs a range");

// How long `self` waits for its turn. The first turn is that of the voter after `lost`, the leader
// that is gone (0: there was none). `voters` are ascending.
inline Duration turn_of(NodeId self, std::vector<NodeId> voters, NodeId lost) {
    CHECK(std::is_sorted(voters.begin(), voters.end()), "all nodes must see the same order");
    std::rotate(voters.begin(), std::upper_bound(voters.begin(), voters.end(), lost), voters.end());
    std::erase(voters, lost);
    return kTurn * (std::find(voters.begin(), voters.end(), self) - voters.begin());
}

// Turns do not separate two campaigns if a message takes longer than a turn. Each node then grants
// the other's pre-vote, and both would vote for themselves. This order selects the node that
// withdraws: the one with the older log, or else the one with the higher id.
inline bool yields_to(NodeId self, EntryId own_last, NodeId rival, EntryId rival_last) {
    return own_last == rival_last ? rival < self : rival_last.at_least_as_up_to_date_as(own_last);
}

// Whether this node and the voters that it is connected to are a majority.
inline bool majority_connected(const std::vector<NodeId>& voters,
                               const std::set<NodeId>& connected) {
    const auto others = std::count_if(voters.begin(), voters.end(),
                                      [&](NodeId voter) { return connected.contains(voter); });
    return static_cast<std::size_t>(others + 1) * 2 > voters.size();
}

// `failures`: in a row, before this one. A random part is added to it.
inline Duration retry_pause(unsigned failures) {
    return kRetryFirst * (1U << std::min(failures, kRetryDoublings));
}

// Returns the factor for the timeout of a candidate and its voters. A campaign needs a sync of the
// candidate and then one of a voter, which can take longer than any fixed timeout. One split vote
// is ordinary, so the timeout doubles from the third term in a row that has no leader.
inline unsigned campaign_stretch(unsigned leaderless_terms) {
    constexpr unsigned kOrdinaryTerms = 2, kDoublingsMax = 4;
    return 1U << (std::clamp(leaderless_terms, kOrdinaryTerms, kOrdinaryTerms + kDoublingsMax) -
                  kOrdinaryTerms);
}

}  // namespace raftbus
