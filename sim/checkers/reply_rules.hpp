// SPDX-License-Identifier: MPL-2.0
// reply_rules: what a replicator may make of a message. A mistake of these kinds does harm only in
// a rare order of events, but it shows whenever such a message is handled.
//
// Owns: what each node was given that its next step has to respect. Must not know: logs, faults.
#pragma once

#include <map>
#include <optional>

#include "messages/catalog.hpp"
#include "sim/invariants.hpp"

namespace raftbus::sim {

class ReplyRules {
public:
    // The replicator is about to handle this.
    void on_delivery(const Delivery& delivery, const Replicator& replicator);
    // An actor of the node sends this.
    Broken on_said(NodeId node, const AnyMessage& message);
    // The replicator has made a step.
    Broken on_step(NodeId node, const Replicator& replicator);
    void on_end(NodeId node) { nodes_.erase(node); }

private:
    struct Refused {  // a leader's probe
        NodeId by;
        LogIndex previous;
    };
    struct Node {
        bool promised = false;  // when the last fence came, and that was not forced
        LogIndex offered;       // the end of all entries and snapshots that this process was sent
        std::optional<Refused> refused;  // in this step
    };
    static std::optional<Refused> refusal_in(const Delivery& delivery,
                                             const Replicator& replicator);

    std::map<NodeId, Node> nodes_;
};

}  // namespace raftbus::sim
