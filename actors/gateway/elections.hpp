// SPDX-License-Identifier: MPL-2.0
// elections: ELECT: makes a node campaign, and waits for the leader that is elected.
//
// Owns: the requests for elections. Takes ReplicatorReport, CampaignReply, LeaderChanged; sends
// AskReport, Campaign. Must not know: how a leader is elected.
#pragma once

#include <optional>
#include <vector>

#include "actors/context.hpp"
#include "actors/gateway/requests/in_flight.hpp"
#include "actors/gateway/requests/replies.hpp"

namespace raftbus {

class GatewayElections {
public:
    GatewayElections(Context& context, const InFlight& in_flight, Replies& replies)
        : context_(context), in_flight_(in_flight), replies_(replies) {}

    // Takes an ELECT request that is in flight. Nodes that are not members are refused.
    void add(RequestKey key, const client::Elect& elect);

    void on_members(const ReplicatorReport& report);
    void on_campaign(const CampaignReply& reply, NodeId from);
    void on_leader_changed(const LeaderChanged& leader);
    // Drops the requests that were answered at their deadlines.
    void prune();

private:
    struct Wanted {
        RequestKey key;
        NodeId target;
        bool asked = false;         // the target was told to campaign
        std::optional<Term> above;  // it campaigns; the new leader's term is above this one
        RAFTBUS_STATE(key, target, asked, above);
    };

    void answer_won();

    Context& context_;
    const InFlight& in_flight_;
    Replies& replies_;
    std::vector<Wanted> wanted_;
    LeaderChanged leader_;
    RAFTBUS_STATE(wanted_, leader_);
};

}  // namespace raftbus
