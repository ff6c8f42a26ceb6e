// SPDX-License-Identifier: MPL-2.0
// read_rules: reads that wait for something slow do not block other reads.
//
// A gateway may hold reads back only while the state machine has not looked at an earlier group.
// Once the state machine has deferred a group, that group is no reason to wait.
//
// Invariant: a node has an entry for each group that its gateway has sent and that has had no
// reply. Must not know: the gateway's limits, and what a read waits for.
#pragma once

#include <map>
#include <set>

#include "messages/catalog.hpp"
#include "messages/text.hpp"
#include "sim/invariants.hpp"

namespace raftbus::sim {

class ReadRules {
public:
    // An actor of the node sends this message.
    void on_sent(NodeId node, const AnyMessage& message) {
        if (const auto* read = message.get_if<ReadState>()) unanswered_[node].insert(read->read);
    }
    // The node's gateway is about to handle this message.
    void on_delivery(NodeId node, const AnyMessage& message) {
        if (const auto* reply = message.get_if<StateRead>()) unanswered_[node].erase(reply->read);
    }
    // The gateway has made a step, after which it holds that many reads back.
    Broken on_step(NodeId node, std::size_t reads_held_back) {
        if (reads_held_back == 0 || !unanswered_[node].empty()) return std::nullopt;
        return to_text(node) + ": reads that wait for something slow block other reads";
    }
    void on_end(NodeId node) { unanswered_.erase(node); }

private:
    std::map<NodeId, std::set<ReadNumber>> unanswered_;
};

}  // namespace raftbus::sim
