// SPDX-License-Identifier: MPL-2.0
// elections: ELECT: makes a node campaign, and waits for the leader that is elected.
//
// Owns: the requests for elections. Takes ReplicatorReport, CampaignReply, LeaderChanged; sends
// AskReport, Campaign. Must not know: how a leader is elected.
//
// Messages to and from a node that has just started may be lost, so a Campaign is repeated. The
// pauses double, because each attempt to transfer the leadership delays writes.
#pragma once

#include <optional>
#include <vector>

#include "actors/context.hpp"
#include "actors/gateway/ids.hpp"
#include "actors/gateway/requests/in_flight.hpp"
#include "actors/gateway/requests/replies.hpp"
#include "actors/timer.hpp"

namespace raftbus {

class GatewayElections {
public:
    GatewayElections(Context& context, TimerTable& timers, const InFlight& in_flight,
                     Replies& replies)
        : context_(context),
          in_flight_(in_flight),
          replies_(replies),
          repeat_(timers, gateway_timer::kRepeatCampaign, [this] { repeat_campaigns(); }) {}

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
        bool new_term = false;
        bool asked = false;         // the target was told to campaign
        Term asked_in = {};         // The term that this node knew at that time.
        std::optional<Term> above;  // it campaigns; the new leader's term is above this one
        RAFTBUS_STATE(key, target, new_term, asked, asked_in, above);
    };

    void send_campaign(const Wanted& wanted);
    void answer_won();
    void repeat_campaigns();

    Context& context_;
    const InFlight& in_flight_;
    Replies& replies_;
    std::vector<Wanted> wanted_;
    LeaderChanged leader_;
    Timer repeat_;
    Duration pause_{};  // The time for which `repeat_` was last started.
    RAFTBUS_STATE(wanted_, leader_, repeat_, pause_);
};

}  // namespace raftbus
