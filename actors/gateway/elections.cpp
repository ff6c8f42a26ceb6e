// SPDX-License-Identifier: MPL-2.0
#include "actors/gateway/elections.hpp"

#include <algorithm>

#include "base/check.hpp"

namespace raftbus {
namespace {

constexpr Duration kFirstCampaignPause = 200ms;

client::Failure not_a_member(NodeId target, const std::vector<Member>& members) {
    std::string ids;
    for (const Member& member : members)
        ids += (ids.empty() ? "" : ", ") + std::to_string(member.node.value);
    return {client::ErrorCode::bad_request,
            "field 'node': " + std::to_string(target.value) +
                " is not a member of this cluster; members are " + ids,
            {}};
}

client::Failure learner(NodeId target) {
    return {client::ErrorCode::bad_request,
            "field 'node': " + std::to_string(target.value) +
                " is a learner, which cannot lead; PROMOTE makes it a voter",
            {}};
}

}  // namespace

void GatewayElections::add(RequestKey key, const client::Elect& elect) {
    CHECK(in_flight_.has(key));
    constexpr std::size_t kElectsMax = 64;  // each reply is compared with all of them
    prune();
    if (wanted_.size() >= kElectsMax)
        return replies_.give(
            key, client::Failure{client::ErrorCode::busy,
                                 "64 ELECTs are waiting at this node: try again later"});
    wanted_.push_back({key, elect.node.value_or(context_.self().node), elect.new_term});
    context_.tell(ActorName::replicator, AskReport{});
}

// Any report will do, also one for STATUS: the membership may change right after it anyway.
void GatewayElections::on_members(const ReplicatorReport& report) {
    for (Wanted& wanted : wanted_) {
        if (wanted.asked || !in_flight_.has(wanted.key)) continue;
        const auto known =
            std::find_if(report.members.begin(), report.members.end(),
                         [&](const Member& member) { return member.node == wanted.target; });
        if (known == report.members.end()) {
            replies_.give(wanted.key, not_a_member(wanted.target, report.members));
            continue;
        }
        if (!known->voter) {
            replies_.give(wanted.key, learner(wanted.target));
            continue;
        }
        wanted.asked = true;
        wanted.asked_in = leader_.term;
        send_campaign(wanted);
        pause_ = kFirstCampaignPause;
        repeat_.start(pause_);
    }
    prune();
}

void GatewayElections::send_campaign(const Wanted& wanted) {
    context_.send({wanted.target, ActorName::election},
                  Campaign{leader_.leader, wanted.new_term, wanted.above},
                  context_.cause_for(in_flight_.find(wanted.key)->request));
}

void GatewayElections::repeat_campaigns() {
    prune();
    if (wanted_.empty()) return;
    for (const Wanted& wanted : wanted_)
        if (wanted.asked) send_campaign(wanted);
    pause_ *= 2;
    repeat_.start(pause_);
}

void GatewayElections::on_campaign(const CampaignReply& reply, NodeId from) {
    for (Wanted& wanted : wanted_) {
        if (!wanted.asked || wanted.above || wanted.target != from) continue;
        if (reply.leading)
            replies_.give(wanted.key, client::ElectReply{from, reply.term});
        else
            wanted.above = std::max(reply.term, wanted.asked_in);  // The target may be behind.
    }
    answer_won();
}

void GatewayElections::on_leader_changed(const LeaderChanged& leader) {
    leader_ = leader;
    answer_won();
}

void GatewayElections::answer_won() {
    if (leader_.leader) {
        for (const Wanted& wanted : wanted_)
            if (wanted.above && leader_.term > *wanted.above)
                replies_.give(wanted.key, client::ElectReply{leader_.leader, leader_.term});
    }
    prune();
}

void GatewayElections::prune() {
    std::erase_if(wanted_, [&](const Wanted& wanted) { return !in_flight_.has(wanted.key); });
}

}  // namespace raftbus
