// SPDX-License-Identifier: MPL-2.0
#include "sim/checkers/reply_rules.hpp"

#include <algorithm>
#include <utility>

#include "actors/replicator/replicator.hpp"
#include "messages/text.hpp"

namespace raftbus::sim {

void ReplyRules::on_delivery(const Delivery& delivery, const Replicator& replicator) {
    Node& node = nodes_[delivery.envelope.to.node];
    node.refused = refusal_in(delivery, replicator);
    if (const auto* fence = delivery.message.get_if<Fence>()) {
        node.promised = !fence->forced && replicator.promises();
    } else if (const auto* piece = delivery.message.get_if<InstallSnapshot>()) {
        node.offered = std::max(node.offered, piece->snapshot.last.index);
    } else if (const auto* append = delivery.message.get_if<AppendEntries>()) {
        const EntryId end =
            append->batches.empty() ? append->previous : append->batches.back().last();
        node.offered = std::max(node.offered, end.index);
    }
}

// A conflict that a leader is told while it waits for the answer to a probe.
std::optional<ReplyRules::Refused> ReplyRules::refusal_in(const Delivery& delivery,
                                                          const Replicator& replicator) {
    const auto* reply = delivery.message.get_if<AppendEntriesReply>();
    const auto* conflict = reply ? std::get_if<Conflict>(&reply->outcome) : nullptr;
    const NodeId from = delivery.envelope.from.node;
    if (!conflict || !replicator.leads() || !replicator.leading()->peers().contains(from))
        return std::nullopt;
    const PeerProgress& peer = replicator.leading()->peers().at(from);
    const bool waits = peer.probing() && !peer.may_send(1);
    const bool same_log = peer.disk == reply->disk && conflict->rejected > peer.match();
    return waits && same_log ? std::optional(Refused{from, conflict->rejected}) : std::nullopt;
}

Broken ReplyRules::on_said(NodeId id, const AnyMessage& message) {
    // Design rule 6: votes are decided on the log status.
    if (const auto* fenced = message.get_if<Fenced>())
        if (nodes_[id].promised && std::holds_alternative<LogStatus>(fenced->outcome))
            return to_text(id) + ": may vote while its promise holds";
    // The leader concludes from it that nothing was lost on the way.
    if (const auto* reply = message.get_if<HeartbeatReply>())
        if (reply->last > nodes_[id].offered)
            return to_text(id) + ": claims to have received what it was not sent";
    return std::nullopt;
}

// Raft §5.3: after a conflict the leader goes back, or sends a snapshot. So the search ends.
Broken ReplyRules::on_step(NodeId id, const Replicator& replicator) {
    const auto refused = std::exchange(nodes_[id].refused, std::nullopt);
    if (!refused) return std::nullopt;
    const PeerProgress& peer = replicator.leading()->peers().at(refused->by);
    const bool probes = peer.may_send(1) && peer.next() >= replicator.log().tail().first();
    if (!probes || peer.next() <= refused->previous) return std::nullopt;
    return to_text(id) + ": repeats a probe that " + to_text(refused->by) + " has refused";
}

}  // namespace raftbus::sim
