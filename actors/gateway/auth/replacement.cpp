// SPDX-License-Identifier: MPL-2.0
#include "actors/gateway/auth/replacement.hpp"

#include <algorithm>

#include "base/check.hpp"
#include "messages/auth/keyring.hpp"

namespace raftbus {
namespace {

constexpr Duration kReplacementRound = std::chrono::seconds(1);
// The numbers of GatewayMembers are below this one.
constexpr std::uint64_t kReplacementNumbersFrom = std::uint64_t{1} << 63;

}  // namespace

void Replacement::tick(NodeId replaced, NodeId leader) {
    if (replaced != replaced_ || leader != leader_) asked_ = {};
    replaced_ = replaced;
    leader_ = leader;
    if (!replaced || !leader || has_removed(replaced) || context_.now() < next_round_) return;
    next_round_ = context_.now() + kReplacementRound;
    ask(ChangeKind::promote, context_.self().node);
}

void Replacement::on(const MembersChanged& changed) {
    if (!asked_ || changed.change != asked_) return;
    asked_ = {};
    if (std::ranges::contains(changed.members, replaced_, &Member::node))
        ask(ChangeKind::remove, replaced_);
    else
        removed_ = replaced_;
}

void Replacement::ask(ChangeKind kind, NodeId node) {
    CHECK(replaced_ && leader_, "a tick forgets the request once either of them is unknown");
    asked_ = ChangeNumber(kReplacementNumbersFrom + context_.random(kReplacementNumbersFrom));
    context_.send(
        {leader_, ActorName::replicator},
        ChangeMembers{asked_, {kind, {node}}, auth::invitation_name(context_.self().node)});
}

}  // namespace raftbus
