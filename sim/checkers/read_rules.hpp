// SPDX-License-Identifier: MPL-2.0
// read_rules: the rules for the reads that a gateway sends to its state machine.
//
// A gateway may hold reads back only while the state machine has not looked at an earlier group.
// Once the state machine has deferred a group, that group is no reason to wait.
//
// A confirmed read waits for at least the index that was committed when the gateway first asked the
// leader for that request. A client notices a lower index only if the state also lags behind.
//
// Invariant: a node has an entry for each group that its gateway has sent and that has had no
// reply. Must not know: the gateway's limits, and what a read waits for.
#pragma once

#include <map>
#include <set>

#include "messages/catalog.hpp"
#include "messages/envelope.hpp"
#include "messages/text.hpp"
#include "sim/invariants.hpp"

namespace raftbus::sim {

class ReadRules {
public:
    // An actor sends this message, while the cluster has committed the entries up to `commit`.
    Broken on_sent(const Envelope& envelope, const AnyMessage& message, LogIndex commit) {
        const NodeId node = envelope.from.node;
        if (message.get_if<ReadIndex>() && envelope.request)
            least_index_[node].try_emplace(envelope.request, commit);
        const auto* read = message.get_if<ReadState>();
        if (read == nullptr) return std::nullopt;
        unanswered_[node].insert(read->read);
        const auto least = least_index_[node].extract(envelope.request);
        if (least.empty() || !read->at || read->at >= least.mapped()) return std::nullopt;
        return to_text(node) + ": reads at an index from before it asked the leader";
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
    void on_end(NodeId node) {
        unanswered_.erase(node);
        least_index_.erase(node);
    }

private:
    std::map<NodeId, std::set<ReadNumber>> unanswered_;
    // The commit index at the first question for each request that has not been read yet.
    std::map<NodeId, std::map<RequestId, LogIndex>> least_index_;
};

}  // namespace raftbus::sim
