// SPDX-License-Identifier: MPL-2.0
#include "actors/election/leaderless.hpp"

#include "actors/election/failover.hpp"
#include "base/check.hpp"
#include "messages/text.hpp"

namespace raftbus {

// The first line comes late enough that one or two elections pass without any.
Leaderless::Leaderless(const RaftOptions& options)
    : reminder_({.first = options.election_timeout_max * 3, .again = 5s, .longest = 60s}) {}

std::optional<std::string> Leaderless::line(Moment now, const View& view) {
    if (!reminder_.due(now)) return std::nullopt;
    std::string text = "no contact with a leader for " + lasting_text(reminder_.lasted(now)) +
                       "; this node is in term " + std::to_string(view.term.value);
    if (!why_not_.empty()) text += " and does not campaign: " + why_not_;
    if (!majority_connected(view.voters, view.connected))
        text += "; it is connected to fewer than a majority of the " +
                std::to_string(view.voters.size()) + " voters";
    for (const NodeId voter : view.voters)
        if (voter != view.self) text += "; " + to_text(voter) + ": " + said_by(voter, view);
    return text;
}

std::string Leaderless::said_by(NodeId voter, const View& view) const {
    const auto found = answers_.find(voter);
    if (found == answers_.end())
        return view.connected.contains(voter) ? "connected, no answer" : "not connected";
    CHECK(voter != view.self, "a node does not ask itself");
    const Answer& answer = found->second;
    if (answer.granted) return "would vote for this node";
    if (answer.current > view.term)
        return "refuses, its term " + std::to_string(answer.current.value) + " is newer";
    return "refuses, because it has a leader or a newer log";
}

}  // namespace raftbus
