// SPDX-License-Identifier: MPL-2.0
#include "messages/peers/admission.hpp"

#include <algorithm>

#include "messages/raft/membership.hpp"

namespace raftbus {
namespace {
constexpr std::size_t kLivesMax = 64;  // lives that are remembered of each peer
constexpr std::size_t kProvisionalMax = 8;
constexpr Duration kEnded = std::chrono::seconds(3);  // of silence: the process is gone

void remember(std::set<std::uint64_t>& lives, std::uint64_t life) {
    if (lives.size() == kLivesMax) lives.clear();
    lives.insert(life);
}
}  // namespace

PeerAdmission::PeerAdmission(Self self, std::vector<NodeId> peers, Duration takeover)
    : self_(self), takeover_(takeover) {
    for (const NodeId peer : peers) peers_[peer] = {};
}

PeerAdmission::Verdict PeerAdmission::judge(const Preamble& preamble, Moment now) {
    if (self_.waits && !told_) return Ignored{};
    if (!self_.speaks.overlaps(preamble.versions())) return RefusalCause::wrong_version;
    if (preamble.cluster != self_.cluster) return RefusalCause::wrong_cluster;
    if (preamble.version < spoken_) return RefusalCause::wrong_version;
    if (preamble.to != self_.node) return RefusalCause::wrong_receiver;
    if (preamble.from == self_.node) return RefusalCause::duplicate_id;
    if (std::ranges::contains(removed_, preamble.from) && !peers_.contains(preamble.from))
        return RefusalCause::removed;
    switch (stranger(configuration_, in_force_, preamble.from,
                     {preamble.formed, preamble.disk, preamble.configured})) {
        case Stranger::another_cluster:
            return RefusalCause::another_formation;
        case Stranger::another_disk:
            return RefusalCause::another_disk;
        case Stranger::no:
            break;
    }
    auto peer = peers_.find(preamble.from);
    if (peer == peers_.end()) {
        if (!admits_provisionally(preamble)) return RefusalCause::unknown_sender;
        provisional_.insert(preamble.from);
        peer = peers_.try_emplace(preamble.from).first;
    }
    return judge_life(peer->second, preamble.life, now);
}

bool PeerAdmission::admits_provisionally(const Preamble& preamble) const {
    return preamble.from && preamble.configured > in_force_ &&
           provisional_.size() < kProvisionalMax && endpoint_fault(preamble.endpoint).empty();
}

void PeerAdmission::follow(const std::vector<NodeId>& peers, std::vector<NodeId> removed,
                           LogIndex in_force, LogIndex committed,
                           const Configuration& configuration) {
    configuration_ = configuration;
    told_ = true;
    in_force_ = in_force;
    committed_ = committed;
    removed_ = std::move(removed);
    for (const NodeId peer : peers) {
        peers_.try_emplace(peer);
        provisional_.erase(peer);
    }
    const auto stays = [&](NodeId peer) {
        const bool removed = std::ranges::contains(removed_, peer);
        return std::ranges::contains(peers, peer) || (provisional_.contains(peer) && !removed);
    };
    std::erase_if(provisional_, [&](NodeId peer) { return !stays(peer); });
    std::erase_if(peers_, [&](const auto& peer) { return !stays(peer.first); });
}

PeerAdmission::Verdict PeerAdmission::judge_life(Peer& peer, std::uint64_t life, Moment now) {
    if (life == peer.life) {
        peer.heard = now;
        return Admitted{};
    }
    if (peer.replaced.contains(life)) {
        if (now - peer.since < takeover_) return Ignored{};
        // It still runs, and was there first: the other one runs on a copy of its data.
        peer.replaced.erase(life);
        remember(peer.copies, peer.life);
    } else {
        if (peer.copies.contains(life)) {
            if (now - peer.heard < kEnded) return RefusalCause::duplicate_id;
            peer.copies.erase(life);  // the first one has ended: this one may replace it
        }
        if (peer.life != 0) remember(peer.replaced, peer.life);
    }
    peer.life = life;
    peer.since = now;
    peer.heard = now;
    return Admitted{true};
}

}  // namespace raftbus
