// SPDX-License-Identifier: MPL-2.0
// leader_formation: the part of the leader that gives the cluster its id and its version, and binds
// each member to the data directory that it counts with (actors/replicator/leader/formation.hpp).
#include <algorithm>

#include "actors/replicator/leader/leader.hpp"
#include "actors/replicator/leader/version_raise.hpp"
#include "messages/text.hpp"

namespace raftbus {
namespace {

// Leaders that fail to form a cluster leave fewer entries than this.
constexpr LogIndex kFormedBy(64);

}  // namespace

// The log holds nothing but the no-op of each new leader. Any other log belongs to a cluster that
// an older release has formed, which gets its id when all members know version kKnowsDisks.
bool Leader::unformed(const RaftLog& log) {
    const Configurations::Entry& in_force = log.configurations().in_force();
    if (in_force.configuration.cluster || in_force.index || log.last().index > kFormedBy)
        return false;
    for (LogIndex index(1); index < log.last().index; index = index.next())
        if (log.tail().term_at(index) == log.tail().term_at(index.next())) return false;
    return true;
}

// A peer that answers from another data directory does not have what the previous one acknowledged.
void Leader::answered_with(NodeId node, PeerProgress& peer, std::uint64_t disk) {
    if (peer.disk == disk) return;
    if (peer.disk) begin_anew(node, peer);
    peer.disk = disk;
}

// What the peer once acknowledged says nothing about what it has. Where its log ends is found out
// again.
void Leader::begin_anew(NodeId node, PeerProgress& peer) {
    const bool connected = peer.connected;
    const auto disk = peer.disk;
    peer = PeerProgress(log_.last().index.next(), context_.now());
    peer.connected = connected;
    peer.disk = disk;
    snapshots_.forget(node);
}

// A follower keeps what it has acknowledged in a term. If it lacks some of that, it was given an
// older copy of its data, or its disk has lost writes. It counts once it has acknowledged it again.
void Leader::lacks_acknowledged(NodeId node, PeerProgress& peer) {
    context_.log(LogLevel::error, to_text(node) +
                                      " lacks entries that it had acknowledged, up to " +
                                      std::to_string(peer.match().value) +
                                      ": its data directory is an older copy, or its disk has lost "
                                      "writes. The leader resends the entries; to be safe, stop "
                                      "that node and run raftbus repair on its directory");
    begin_anew(node, peer);
}

// A voter that becomes a learner may have lost its log.
void Leader::forget_demoted(const Configuration& configuration) {
    for (auto& [node, peer] : peers_) {
        const bool voted = std::ranges::any_of(voter_sets_, [node = node](const auto& voters) {
            return std::ranges::binary_search(voters, node);
        });
        if (!voted || configuration.voter(node) || !configuration.find(node)) continue;
        begin_anew(node, peer);
        peer.disk.reset();
    }
}

bool Leader::answers(const PeerProgress& peer) const {
    return peer.connected && peer.disk &&
           context_.now() - peer.heard() <= options_.election_timeout_min;
}

Formation Leader::formation() const {
    Formation formation{self_, options_.disk, {}, context_.random(UINT64_MAX) + 1};
    for (const auto& [node, peer] : peers_)
        if (answers(peer)) formation.disks[node] = *peer.disk;
    return formation;
}

bool Leader::of_older_release(const Configuration& now) const {
    return std::ranges::any_of(now.members, [&](const Member& member) {
        const auto known = speaks_.find(member.node);
        return known != speaks_.end() && known->second.newest < kKnowsDisks;
    });
}

// The cluster's id is drawn once a majority answers. Until it is committed another leader may draw
// another one, so proposals have to wait. While some peers run an older release, the cluster gets
// its id together with the version that knows of it (complete_configuration).
void Leader::continue_forming() {
    if (!forming_) return;
    const Configuration now = log_.configurations().in_force().configuration;
    const Formation formation = this->formation();
    const bool mixed = formation.of_older_release() || of_older_release(now);
    if (now.formed || mixed || log_.out_of_space() || now.joint()) {
        forming_ = false;
    } else if (now.cluster) {
        if (const Configuration more = formation.bound(now); more != now)
            append_configuration(more);
    } else if (const auto first = formation.first(now)) {
        context_.log(LogLevel::info, "the cluster has formed with ID " + id_text(first->cluster));
        append_configuration(*first);
    }
}

// The configuration in force lacks something that Formation::next would add.
bool Leader::incomplete(const Configuration& now) const {
    if (!options_.disk || now.version < kKnowsDisks) return false;
    return !now.formed || std::ranges::any_of(now.members, [&](const Member& member) {
        const auto peer = peers_.find(member.node);
        return !member.disk && peer != peers_.end() && answers(peer->second) && *peer->second.disk;
    });
}

// Appends what has become known since: a newer version that all members know, the cluster's id, a
// member's data directory. The latter does not wait until the configuration before it is committed:
// majorities before and after it are majorities of the same directories. And without it there may
// be none that could commit.
void Leader::complete_configuration() {
    const Configuration& now = log_.configurations().in_force().configuration;
    const bool behind = now.version < options_.versions.newest;
    if ((!behind && !incomplete(now)) || transfer_.under_way() || log_.out_of_space()) return;
    if (now.joint() || log_.commit() < no_op_) return;
    if (!changes_.settled(no_op_)) {
        const Configuration more = now.formed ? formation().bound(now) : now;
        if (more != now) append_configuration(more);
        return;
    }
    const auto raised =
        behind ? raised_version(now, self_, options_.versions, speaks_) : std::nullopt;
    if (!raised && !incomplete(now)) return;
    const Configuration next = formation().next(raised.value_or(now));
    if (raised)
        context_.log(LogLevel::info, "all members support cluster version " +
                                         std::to_string(next.version) +
                                         ": switching to that version");
    if (next.cluster != now.cluster)
        context_.log(LogLevel::info, "assigning the cluster ID " + id_text(next.cluster));
    append_configuration(next);
}

}  // namespace raftbus
