// SPDX-License-Identifier: MPL-2.0
#include "sim/clients/invitations.hpp"

#include "messages/protocol/field.hpp"
#include "messages/protocol/value_codec.hpp"
#include "messages/text.hpp"
#include "sim/clients/key_clients.hpp"

namespace raftbus::sim {

// The replacements that have begun are still checked after a stop.
void InvitationClients::tick() {
    check_removals();
    if (const auto now = cluster_.configuration(); now && !stopped_)
        for (const Member& member : now->members)
            if (member.node.value > cluster_.options().nodes) take_step(member.node, *now);
    cluster_.after(Duration(random_.below(600'000)), [this] { tick(); });
}

void InvitationClients::take_step(NodeId node, const Configuration& now) {
    constexpr std::uint64_t kAttemptsMax = 12;
    Invitation& invitation = invitations_[node];
    if (++invitation.attempts > kAttemptsMax) return;
    if (invitation.key.empty()) {
        invitation.key = KeyClients::key(++keys_made_);
        const NodeId other = now.members[random_.below(now.members.size())].node;
        if (other != node) invitation.replaces = other;
    }
    const std::uint64_t drawn = random_.below(12);
    if (drawn < 4 || invitation.attempts == 1) {
        Value::Map request{{"action", "invite"},
                           {"name", to_text(node)},
                           {"public_key", invitation.key},
                           {"expires_ms", 1 + random_.below(10'000)}};
        if (invitation.replaces)
            request.emplace_back("replaces", std::uint64_t{invitation.replaces.value});
        return send(KeyClients::key(0), std::move(request));
    }
    const bool revokes = drawn == 4;
    Value::Map request{{"id", asked_.size()}, {"action", revokes ? "revoke" : "redeem"}};
    request.emplace_back("name", revokes ? auth::invitation_name(node) : to_text(node));
    if (!revokes) request.emplace_back("public_key", KeyClients::key(++keys_made_));
    asked_.push_back({node, revokes, invitation.revoked});
    send(revokes ? KeyClients::key(0) : invitation.key, std::move(request));
}

void InvitationClients::send(const std::string& key, Value::Map request) {
    request.emplace_back("op", "CHANGE-KEY");
    cluster_.request(cluster_.some_node(random_), {.route = SharedBytes::copy(kRoute),
                                                   .body = SharedBytes::own(pack(request)),
                                                   .public_key = SharedBytes::copy(key)});
}

void InvitationClients::on_reply(const Value& reply) {
    if (!reply[Field::ok].is_true() || reply[Field::id].empty()) return;
    const Asked& asked = asked_.at(reply[Field::id].number());
    Invitation& invitation = invitations_.at(asked.node);
    if (asked.revokes) {
        invitation.revoked = true;
    } else if (asked.after_revocation || std::exchange(invitation.redeemed, true)) {
        throw RuleBroken("the invitation of " + to_text(asked.node) +
                         " admits a key, although it was revoked or redeemed before");
    }
}

void InvitationClients::check_removals() {
    const std::vector<Committed>& log = cluster_.rules().committed();
    for (; followed_ < log.size(); ++followed_) {
        const auto& [header, body] = log[followed_].batch;
        if (header.kind != BatchKind::config) continue;
        const Configuration before =
            std::exchange(committed_, decode_configuration(body.view()).value());
        if (!before.joint()) have_voted_.insert_range(before.voters());
        const NodeId invited = auth::Holder{committed_.by}.invited();
        if (!invited) continue;
        for (const Member& member : before.members) {
            if (std::ranges::contains(committed_.members, member.node, &Member::node)) continue;
            if (member.node != invitations_.at(invited).replaces || !have_voted_.contains(invited))
                throw RuleBroken("the invitation of " + to_text(invited) + " removes " +
                                 to_text(member.node) + " too early, or by mistake");
            cluster_.report(to_text(invited) + " has replaced " + to_text(member.node));
        }
    }
}

}  // namespace raftbus::sim
