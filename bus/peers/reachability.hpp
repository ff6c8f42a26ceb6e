// SPDX-License-Identifier: MPL-2.0
// reachability: which peers this node cannot reach, why, and when the log is to say so again. Takes
// values; no socket, no clock.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "base/reminder.hpp"
#include "messages/local/connections.hpp"

namespace raftbus {

class Reachability {
public:
    // The peer refuses what this node sends; `why` is its reason.
    void refused(NodeId peer, std::string why, Moment now) {
        refusals_[peer] = {now, std::move(why)};
    }

    struct Line {
        NodeId peer;
        std::string text;   // "connection refused (for 12 s)"
        bool over = false;  // it can be reached again
    };
    // To be called regularly, with the peers that have no working connection. Returns the lines to
    // log now.
    std::vector<Line> look(const std::vector<UnreachablePeer>& broken, Moment now);
    // As of the last look(): those peers, and the ones that refuse this node.
    const PeersUnreachable& all() const { return all_; }

private:
    struct Refusal {
        Moment at;
        std::string why;
    };
    std::map<NodeId, Refusal> refusals_;  // of members: one each
    std::map<NodeId, Reminder> reminders_;
    PeersUnreachable all_;
};

}  // namespace raftbus
