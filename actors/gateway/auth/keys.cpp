// SPDX-License-Identifier: MPL-2.0
#include "actors/gateway/auth/keys.hpp"

#include "messages/text.hpp"

namespace raftbus {
namespace {

// Above the numbers of reads (actors/gateway/reads.cpp), which get the same kind of answer.
constexpr std::uint64_t kQuestionsFrom = std::uint64_t{1} << 63;
constexpr std::uint64_t kTicksPerGossip = 10;

Confirmations new_confirmations(Context& context) {
    return Confirmations(ReadNumber(kQuestionsFrom + context.random(kQuestionsFrom / 2)));
}

}  // namespace

GatewayKeys::GatewayKeys(Context& context, const std::optional<auth::Founding>& founding,
                         Duration confirmation_lasts)
    : context_(context),
      has_file_(founding.has_value()),
      confirmation_lasts_(confirmation_lasts),
      founding_(founding.value_or(auth::Founding())),
      keyring_(founding ? auth::provisional_keyring(*founding) : auth::Keyring()),
      confirmations_(founding ? new_confirmations(context)
                              : Confirmations(ReadNumber(kQuestionsFrom))) {}

std::optional<auth::KeyChange> GatewayKeys::to_propose() const {
    if (!has_file_ || !leader_ || (founded() && !recent())) return std::nullopt;
    if (!founded() || founding_.nodes.serial > keyring_.nodes().serial)
        return auth::founding_change(founding_);
    const NodeId self = context_.self().node;
    if (replacement_.has_removed(replaced()))
        return auth::KeyChange{auth::Action::conclude, to_text(self)};
    if (founding_.endorsed.empty() || keyring_.endorsed(self, founding_.endorsed))
        return std::nullopt;
    return auth::KeyChange{auth::Action::endorse, to_text(self), founding_.endorsed};
}

// An admin may have cancelled the replacement, so only a confirmed keyring counts.
NodeId GatewayKeys::replaced() const {
    const auth::Holder* const invitation = keyring_.redeemed_invitation(context_.self().node);
    return invitation != nullptr && recent() ? invitation->replaces : NodeId();
}

auth::Keyring GatewayKeys::on(const KeyringChanged& changed) {
    const bool was_in_force = in_force();
    auth::Keyring before =
        std::exchange(keyring_, std::move(auth::Keyring::decode(changed.keyring.view()).value()));
    if (!was_in_force && in_force()) {
        confirmations_ = new_confirmations(context_);
        ask();
        tell_bus();  // The bus closes a trace port that has no authentication.
    }
    confirmations_.applied(changed.index);
    if (!has_file_) return before;
    // A cluster that has only accounts so far is about to be founded.
    if (!keyring_.has_keys()) keyring_.apply(auth::founding_change(founding_), {}).value();
    if (keyring_.nodes().serial >= founding_.nodes.serial) founding_.nodes = keyring_.nodes();
    tell_bus();
    for (std::size_t i = before.recovered().size();
         before.changed() && i < keyring_.recovered().size(); ++i)
        context_.log(LogLevel::warning,
                     "a majority of the nodes has endorsed a new admin (raftbus keys recover), "
                     "whose public key is " +
                         keyring_.recovered()[i]);
    return before;
}

void GatewayKeys::on(const NodeKeys& nodes) {
    if (!has_file_ || nodes.serial <= founding_.nodes.serial || nodes.serial >= kIndexEnd) return;
    founding_.nodes = nodes;
    tell_bus();
}

void GatewayKeys::tell_bus() {
    context_.tell(ActorName::bus,
                  KeysInForce{SharedBytes::own(keyring_.encode()), founding_.nodes});
}

void GatewayKeys::on_leader(NodeId leader) {
    leader_ = leader;
    ask();
}

void GatewayKeys::on_peer_up(NodeId peer) {
    peers_.insert(peer);
    gossip(peer);
}

// Every key file has the first ones.
void GatewayKeys::gossip(NodeId peer) {
    if (founding_.nodes.serial > 1)
        context_.send({peer, ActorName::gateway}, NodeKeys{founding_.nodes});
}

void GatewayKeys::tick() {
    ask();
    replacement_.tick(replaced(), leader_);
    if (++ticks_ % kTicksPerGossip == 0)
        for (const NodeId peer : peers_) gossip(peer);
}

// One question at a time serves all that wait. The next tick replaces one that is lost.
void GatewayKeys::send_waiting() {
    if (wanted_ == confirmations_.asked() && wanted_ == confirmations_.confirmed()) ask();
}

void GatewayKeys::ask() {
    if (!leader_ || !in_force()) return;
    context_.tell(ActorName::replicator,
                  ReadIndex{.read = confirmations_.ask(context_.now()), .recipient = leader_});
}

}  // namespace raftbus
