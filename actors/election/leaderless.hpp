// SPDX-License-Identifier: MPL-2.0
// leaderless: the log line that tells operators why there is no leader: since when, why this node
// does not campaign, and what each other voter answered when it was last asked for a vote.
//
// Owns: the answers of the last round of (pre-)votes, and when the next line is due. Must not know:
// messages, the log of entries, what follows from an answer.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "actors/options.hpp"
#include "base/reminder.hpp"
#include "base/types.hpp"

namespace raftbus {

class Leaderless {
public:
    explicit Leaderless(const RaftOptions& options);

    // A round begins: answers to earlier ones no longer count.
    void asked() { answers_.clear(), why_not_.clear(); }
    // A voter answered. `current`: its term.
    void answered(NodeId voter, bool granted, Term current) {
        answers_[voter] = {granted, current};
    }
    // This node does not campaign.
    void not_asking(std::string_view why) { why_not_ = why; }
    // A leader is known.
    void led() { reminder_.over(); }
    // Called in each round by a node whose log is sound, but not its state. True once the others
    // have had enough time to elect a leader, and have not: this node's log may be the only
    // complete one.
    bool may_campaign_damaged(bool leader_heard) {
        rounds_ = leader_heard ? 0 : rounds_ + 1;
        return rounds_ > kRoundsForOthers;
    }

    struct View {  // of the node's election
        NodeId self;
        Term term;
        const std::vector<NodeId>& voters;
        const std::set<NodeId>& connected;
    };
    // To be called at every election timeout while no leader is known. The line to log; nullopt if
    // it is too early for one.
    std::optional<std::string> line(Moment now, const View& view);

private:
    struct Answer {
        bool granted = false;
        Term current;
        RAFTBUS_STATE(granted, current);
    };
    std::string said_by(NodeId voter, const View& view) const;

    static constexpr int kRoundsForOthers = 20;

    int rounds_ = 0;  // in which this node has left the campaign to others
    std::map<NodeId, Answer> answers_;
    std::string why_not_;  // empty: this node campaigns
    Reminder reminder_;
    RAFTBUS_STATE(rounds_, answers_, why_not_, reminder_);
};

}  // namespace raftbus
