// SPDX-License-Identifier: MPL-2.0
#include "actors/replicator/leader/formation.hpp"

#include <algorithm>

namespace raftbus {
namespace {

// The log holds nothing but the no-op of each new leader. Any other log without a cluster id was
// begun by an older release, and gets the id from complete().
bool holds_only_no_ops(const RaftLog& log) {
    constexpr LogIndex kFormedBy(64);  // Leaders that fail to form a cluster leave fewer entries.
    const Configurations::Entry& in_force = log.configurations().in_force();
    if (in_force.configuration.cluster || in_force.index || log.last().index > kFormedBy)
        return false;
    for (LogIndex index(1); index < log.last().index; index = index.next())
        if (log.tail().term_at(index) == log.tail().term_at(index.next())) return false;
    return true;
}

// Only bound directories count once a cluster has an id, so it could never commit without them.
bool has_bound_quorum(const Configuration& configuration) {
    const std::vector<NodeId> voters = configuration.voter_sets().front();
    std::size_t bound = 0;
    for (const NodeId voter : voters) bound += configuration.disk_of(voter) != 0;
    return bound * 2 > voters.size();
}

}  // namespace

Formation::Formation(Context& context, const RaftOptions& options, const RaftLog& log,
                     const std::map<NodeId, Versions>& speaks)
    : context_(context),
      options_(options),
      log_(log),
      speaks_(speaks),
      forming_(options.disk != 0 && holds_only_no_ops(log)) {}

// The cluster gets its id once a majority answers. Until the id is committed another leader may
// choose another one, so proposals have to wait.
std::optional<Configuration> Formation::form(const Peers& peers) {
    if (!forming_) return std::nullopt;
    const Configuration& now = log_.configuration();
    const Survey found = survey(peers);
    forming_ = !now.formed && !log_.out_of_space() && !now.joint();
    if (!forming_) return std::nullopt;
    Configuration next = with_disks(found);
    if (now.cluster) return next != now ? std::optional(next) : std::nullopt;
    if (!has_bound_quorum(next)) return std::nullopt;
    CHECK(found.cluster_id, "0 means that there is no id");
    next.cluster = found.cluster_id;
    next.epoch = epoch_of_new_cluster(context_.wall_time());
    // The log has no commands and no change of the members, so no entry has to commit first.
    next.version = options_.versions.oldest;
    context_.log(LogLevel::info, "the cluster has formed with ID " + id_text(next.cluster));
    return next;
}

// A member's directory does not wait until the previous configuration is committed. Majorities
// before and after the binding are majorities of the same directories, and without the binding
// there may be no majority that could commit.
std::optional<Configuration> Formation::complete(const Peers& peers) const {
    const auto& [index, now] = log_.configurations().in_force();
    const bool lacks_facts = incomplete(peers);
    if (now.version >= options_.versions.newest && !lacks_facts) return std::nullopt;
    if (log_.out_of_space() || now.joint()) return std::nullopt;
    if (log_.commit() < index) {
        const Configuration next = now.formed ? with_disks(survey(peers)) : now;
        return next != now ? std::optional(next) : std::nullopt;
    }
    // The version never decreases: the log may hold entries of the current one.
    const std::uint32_t version = std::max(now.version, common_version());
    if (version == now.version && !lacks_facts) return std::nullopt;
    const Survey found = survey(peers);
    Configuration next = options_.disk ? with_disks(found) : now;
    next.version = version;
    if (options_.disk && now.cluster) {
        next.formed = true;
    } else if (options_.disk) {
        if (!has_bound_quorum(next)) return std::nullopt;
        next.cluster = found.cluster_id;
        context_.log(LogLevel::info, "assigning the cluster ID " + id_text(next.cluster));
    }
    if (version != now.version)
        context_.log(LogLevel::info, "switching to cluster version " + std::to_string(version));
    return next;
}

bool Formation::reports_disk(const PeerProgress& peer) const {
    return peer.disk && peer.responsive(context_.now(), options_.election_timeout_min);
}

Formation::Survey Formation::survey(const Peers& peers) const {
    Survey found{{}, context_.random(UINT64_MAX) + 1};
    for (const auto& [node, peer] : peers)
        if (reports_disk(peer)) found.disks[node] = *peer.disk;
    return found;
}

// The configuration in force is not marked as formed, or lacks the directory of a responsive peer.
bool Formation::incomplete(const Peers& peers) const {
    const Configuration& now = log_.configuration();
    if (!options_.disk) return false;
    return !now.formed || std::ranges::any_of(now.members, [&](const Member& member) {
        const auto peer = member.disk ? peers.end() : peers.find(member.node);
        return peer != peers.end() && reports_disk(peer->second) && *peer->second.disk;
    });
}

// Returns the configuration in force, with each unbound member that answers bound to its directory.
Configuration Formation::with_disks(const Survey& survey) const {
    Configuration next = log_.configuration();
    for (Member& member : next.members) {
        if (member.disk) continue;
        if (member.node == context_.self().node) member.disk = options_.disk;
        const auto known = survey.disks.find(member.node);
        if (known != survey.disks.end()) member.disk = known->second;
    }
    return next;
}

// Returns the newest version that all members support. A member that has not been heard counts as
// supporting the oldest one, because this node would refuse the member otherwise.
std::uint32_t Formation::common_version() const {
    const std::uint32_t assumed = options_.versions.oldest;
    std::uint32_t version = options_.versions.newest;
    for (const Member& member : log_.configuration().members) {
        if (member.node == context_.self().node) continue;
        const auto known = speaks_.find(member.node);
        version = std::min(version, known == speaks_.end() ? assumed : known->second.newest);
    }
    return version;
}

}  // namespace raftbus
