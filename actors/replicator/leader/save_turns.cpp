// SPDX-License-Identifier: MPL-2.0
#include "actors/replicator/leader/save_turns.hpp"

#include <algorithm>

namespace raftbus {
namespace {

// A new leader first learns which node is saving, and clients meanwhile leave the former leader.
constexpr Duration kFirstTurnAfter = 1s;
constexpr Duration kTurnSilenceMax = 2s;
// Nodes want to save at about the same time. The leader lets the followers go first, and thereby
// learns whether saving is slow.
constexpr Duration kLeaderYields = 1s, kLeaderYieldsIfUrgent = 100ms;
// Clients prefer the leader, and wait this long for it before they try another node.
constexpr Duration kSlowSave = 1s;

}  // namespace

bool SaveTurns::on(const AskToSave& ask, const Envelope& envelope, const View& view) {
    const NodeId node = envelope.from.node;
    const Moment now = context_.now();
    forget_silent();
    if (ask.stage != SaveStage::waiting) {
        peer_lost(node);
        if (ask.stage == SaveStage::saving)
            saving_[node] = now;
        else
            last_save_ = ask.last_save;
        return false;
    }
    const bool own = node == context_.self().node;
    AskToSaveReply reply{.granted = view.alone || saving_.contains(node)};
    if (!reply.granted) {
        const Duration yields = ask.urgent ? kLeaderYieldsIfUrgent : kLeaderYields;
        waiting_.try_emplace(node, Waiting{own ? now + yields : now}).first->second.heard = now;
        if (is_next(node) && !view.hands_over) {
            reply.hands_over = own && !ask.handed_over && view.has_successor &&
                               std::max(ask.last_save, last_save_) >= kSlowSave;
            reply.granted = !reply.hands_over;
        }
    }
    if (reply.granted) {
        waiting_.erase(node);
        saving_[node] = now;
    }
    context_.send({node, ActorName::state_machine}, reply);
    return reply.hands_over;
}

void SaveTurns::peer_lost(NodeId peer) {
    waiting_.erase(peer);
    saving_.erase(peer);
}

void SaveTurns::forget_silent() {
    const Moment limit = context_.now() - kTurnSilenceMax;
    std::erase_if(waiting_, [&](const auto& one) { return one.second.heard < limit; });
    std::erase_if(saving_, [&](const auto& one) { return one.second < limit; });
}

bool SaveTurns::is_next(NodeId node) const {
    CHECK(waiting_.contains(node) && !saving_.contains(node), "only a waiting node can be next");
    if (!saving_.empty() || context_.now() - since_ < kFirstTurnAfter) return false;
    const auto first =
        std::ranges::min_element(waiting_, {}, [](const auto& one) { return one.second.place; });
    return first->first == node && first->second.place <= context_.now();
}

}  // namespace raftbus
