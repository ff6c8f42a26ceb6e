// SPDX-License-Identifier: MPL-2.0
#include "messages/raft/membership.hpp"

#include <algorithm>
#include <charconv>
#include <ranges>

#include "base/check.hpp"
#include "base/endpoint.hpp"
#include "messages/text.hpp"
#include "messages/type_tables.hpp"

namespace raftbus {
namespace {

// Voters and learners: every node is connected to every other.
constexpr std::size_t kMembersMax = 64;

// Returns a pointer to the node's entry, or null. It is const if `members` is.
auto* among(auto& members, NodeId node) {
    const auto found = std::ranges::find(members, node, &Member::node);
    return found == members.end() ? nullptr : &*found;
}

std::vector<NodeId> voters_of(const std::vector<Member>& members) {
    std::vector<NodeId> voters;
    for (const Member& member : members)
        if (member.voter) voters.push_back(member.node);
    return voters;
}

void insert_sorted(std::vector<Member>& members, Member member) {
    const auto at = std::ranges::upper_bound(members, member.node, {}, &Member::node);
    members.insert(at, std::move(member));
}

bool ascending(const std::vector<Member>& members) {
    for (std::size_t i = 0; i < members.size(); ++i) {
        if (!members[i].node) return false;
        if (i > 0 && members[i].node <= members[i - 1].node) return false;
    }
    return true;
}

std::string named(NodeId node) {
    return "node " + std::to_string(node.value);
}

void forget(Configuration& configuration, NodeId node) {
    auto& removed = configuration.removed;
    removed.insert(std::upper_bound(removed.begin(), removed.end(), node), node);
}

// Says which other member uses an endpoint of `wanted`; empty if none does.
std::string endpoint_in_use(const Configuration& now, const Member& wanted) {
    for (const Member& member : now.members)
        for (const std::string& endpoint : {wanted.peer, wanted.client})
            if (member.node != wanted.node && !endpoint.empty() &&
                (endpoint == member.peer || endpoint == member.client))
                return endpoint + " is in use by " + named(member.node);
    return {};
}

std::string why_not_to_label(const MemberLabels& labels) {
    if (std::max({labels.name.size(), labels.peer_urls.size(), labels.client_urls.size()}) >
        MemberLabels::kBytesMax)
        return "a member's name, and each list of its URLs, may have at most " +
               std::to_string(MemberLabels::kBytesMax) + " bytes";
    return {};
}

// Returns `labels` with those fields of `changed` that are not empty.
MemberLabels relabelled(MemberLabels labels, const MemberLabels& changed) {
    if (!changed.name.empty()) labels.name = changed.name;
    if (!changed.peer_urls.empty()) labels.peer_urls = changed.peer_urls;
    if (!changed.client_urls.empty()) labels.client_urls = changed.client_urls;
    return labels;
}

std::string why_not_to_add(const Configuration& now, const Member& wanted) {
    if (!wanted.node) return "a node ID must be at least 1";
    if (now.was_removed(wanted.node))
        return named(wanted.node) +
               " was removed from this cluster, and IDs cannot be reused: choose another ID";
    if (const Member* known = among(now.members, wanted.node)) {
        if (known->peer != wanted.peer || known->client != wanted.client)
            return named(wanted.node) + " is already a member, at " + known->peer;
        return known->voter
                   ? named(wanted.node) + " is already a voter"
                   : named(wanted.node) + " is already a learner: PROMOTE makes it a voter";
    }
    if (const std::string fault = endpoint_fault(wanted.peer); !fault.empty())
        return "field 'peer': " + fault;
    // A member with peer URLs runs as `raftbus etcd`, which has no native client port.
    const bool has_client = !wanted.client.empty() || wanted.labels.peer_urls.empty();
    if (const std::string fault = endpoint_fault(wanted.client); has_client && !fault.empty())
        return "field 'client': " + fault;
    if (std::string why = why_not_to_label(wanted.labels); !why.empty()) return why;
    if (wanted.peer == wanted.client) return "the peer and client endpoints must differ";
    if (now.members.size() >= kMembersMax)
        return "this cluster has " + std::to_string(now.members.size()) +
               " members, including learners, which is the maximum: remove one first";
    return endpoint_in_use(now, wanted);
}

Result<Configuration> plan_add(Configuration now, Member wanted) {
    if (std::string why = why_not_to_add(now, wanted); !why.empty()) return Error{why};
    wanted.promote = wanted.voter;
    wanted.voter = false;
    insert_sorted(now.members, std::move(wanted));
    return now;
}

Result<Configuration> plan_remove(Configuration now, NodeId node) {
    const Member* known = among(now.members, node);
    if (!known) return Error{named(node) + " is not a member of this cluster"};
    const bool voter = known->voter;
    if (voter && voters_of(now.members).size() == 1)
        return Error{named(node) + " is the last voter, and a cluster needs at least one"};
    if (voter) now.before = now.members;
    std::erase_if(now.members, [&](const Member& member) { return member.node == node; });
    if (!voter) forget(now, node);
    return now;
}

Result<Configuration> plan_promote(Configuration now, NodeId node) {
    Member* known = among(now.members, node);
    if (!known) return Error{named(node) + " is not a member of this cluster: ADD it first"};
    known->promote = true;
    return now;
}

// For a member that has lost its data, say: it counts for nothing until it has caught up.
Result<Configuration> plan_demote(Configuration now, const Member& wanted) {
    Member* known = among(now.members, wanted.node);
    if (!known) return Error{named(wanted.node) + " is not a member of this cluster"};
    if (known->voter) {
        if (voters_of(now.members).size() == 1)
            return Error{named(wanted.node) +
                         " is the last voter, and a cluster needs at least one"};
        now.before = now.members;
    }
    known->voter = false;
    known->promote = wanted.voter;
    known->disk = wanted.disk;  // 0: whichever it returns with, as for a new node
    return now;
}

std::string why_not_to_update(const Configuration& now, const MemberChange& change) {
    const Member& wanted = change.member;
    if (now.was_removed(wanted.node))
        return named(wanted.node) +
               " was removed from this cluster, so its address cannot be changed";
    if (!among(now.members, wanted.node))
        return named(wanted.node) + " is not a member of this cluster: ADD it first";
    for (const auto& [field, endpoint] :
         {std::pair("peer", &wanted.peer), std::pair("client", &wanted.client)})
        if (const std::string fault = endpoint->empty() ? "" : endpoint_fault(*endpoint);
            !fault.empty())
            return "field '" + std::string(field) + "': " + fault;
    if (std::string why = why_not_to_label(wanted.labels); !why.empty()) return why;
    // A node knows its own address best: the member that was known there has moved, too, or is
    // down. So two members can exchange their addresses.
    if (change.kind == ChangeKind::moved) return {};
    return endpoint_in_use(now, wanted);
}

// The voters stay the same, so one configuration is enough (actors/replication.md).
Result<Configuration> plan_update(Configuration now, const MemberChange& change) {
    if (std::string why = why_not_to_update(now, change); !why.empty()) return Error{why};
    Member& member = *among(now.members, change.member.node);
    if (!change.member.peer.empty()) member.peer = change.member.peer;
    if (!change.member.client.empty()) member.client = change.member.client;
    member.labels = relabelled(member.labels, change.member.labels);
    if (member.peer == member.client)
        return Error{"the peer and client endpoints must differ, but " + member.peer +
                     " would be used for both"};
    return now;
}

WallTime epoch_after(const MemberChange& change, const Configuration& now) {
    return epoch_above(change.above, change.epoch == WallTime() ? now.epoch : change.epoch);
}

// The leader sets its first index when it appends the configuration.
Result<Configuration> plan_incarnation(Configuration now, const MemberChange& change) {
    if (change.above.value >= kIndexEnd / 2)
        return Error{"the revision is too high: no revisions are left above it"};
    now.incarnation =
        next_incarnation(change.incarnation, change.above, Incarnation::Cause::restored);
    now.epoch = epoch_after(change, now);
    return now;
}

Result<Configuration> plan_skip(Configuration now, const MemberChange& change) {
    if (change.above.value >= kIndexEnd / 2) return Error{"no revisions are left above that one"};
    now.epoch = epoch_after(change, now);
    return now;
}

// Returns `ids` with `added` at its end, without duplicates.
std::vector<std::uint64_t> extended(std::vector<std::uint64_t> ids,
                                    const std::vector<std::uint64_t>& added) {
    for (const std::uint64_t id : added) {
        std::erase(ids, id);
        ids.push_back(id);
    }
    if (ids.size() > kPredecessorsMax) ids.erase(ids.begin(), ids.end() - kPredecessorsMax);
    return ids;
}

Result<Configuration> plan_succession(Configuration now, const MemberChange& change) {
    if (now.version < kKnowsPredecessors || change.predecessors.size() > kPredecessorsMax)
        return Error{"this cluster cannot store these predecessors"};
    now.predecessors = extended(now.predecessors, change.predecessors);
    return now;
}

}  // namespace

std::vector<std::uint64_t> lineage_of(const Configuration& configuration) {
    if (configuration.cluster == 0) return configuration.predecessors;
    return extended(configuration.predecessors, {configuration.cluster});
}

const Member* Configuration::find(NodeId node) const {
    const Member* member = among(members, node);
    return member ? member : among(before, node);
}

bool Configuration::voter(NodeId node) const {
    const auto votes = [&](const std::vector<Member>& half) {
        const Member* member = among(half, node);
        return member && member->voter;
    };
    return votes(members) || votes(before);
}

bool Configuration::was_removed(NodeId node) const {
    return std::binary_search(removed.begin(), removed.end(), node);
}

std::vector<Member> Configuration::everybody() const {
    std::vector<Member> all = members;
    for (const Member& member : before)
        if (!among(members, member.node)) insert_sorted(all, member);
    return all;
}

std::vector<std::vector<NodeId>> Configuration::voter_sets() const {
    std::vector<std::vector<NodeId>> voter_sets{voters_of(members)};
    if (joint()) voter_sets.push_back(voters_of(before));
    return voter_sets;
}

std::vector<NodeId> Configuration::voters() const {
    std::vector<NodeId> voters;
    for (const std::vector<NodeId>& half : voter_sets()) voters.append_range(half);
    std::sort(voters.begin(), voters.end());
    voters.erase(std::unique(voters.begin(), voters.end()), voters.end());
    return voters;
}

std::uint64_t Configuration::disk_of(NodeId node) const {
    const Member* now = among(members, node);
    const Member* then = among(before, node);
    if (then && then->voter && !(now && now->voter)) return then->disk;
    return now ? now->disk : then ? then->disk : 0;
}

bool Configuration::counts(NodeId node, std::uint64_t disk) const {
    return !cluster || (disk != 0 && disk == disk_of(node));
}

Configuration configuration_of(std::vector<Member> members) {
    std::ranges::sort(members, {}, &Member::node);
    return {.members = std::move(members)};
}

Incarnation next_incarnation(std::uint64_t id, LogIndex since, Incarnation::Cause cause) {
    return {std::max<std::uint64_t>(id % kIndexEnd, 1), since, cause};
}

std::string told(const Incarnation& incarnation) {
    const std::string at = " at revision " + std::to_string(incarnation.since.value);
    switch (incarnation.cause) {
        case Incarnation::Cause::formed:
            break;
        case Incarnation::Cause::restored:
            return "the cluster was restored from a backup" + at;
        case Incarnation::Cause::recovered:
            return "the cluster was recovered from one survivor" + at;
    }
    return {};
}

std::string encode_configuration(const Configuration& configuration) {
    return pack_described(configuration);
}

Result<Configuration> decode_configuration(std::string_view body) {
    Configuration configuration;
    if (auto wrong = unpack_described(body, configuration)) return *wrong;
    if (!ascending(configuration.members) || !ascending(configuration.before))
        return Error{"members out of order"};
    for (const std::vector<NodeId>& half : configuration.voter_sets())
        if (half.empty()) return Error{"no voters"};
    if (!std::is_sorted(configuration.removed.begin(), configuration.removed.end()))
        return Error{"removed members out of order"};
    if (configuration.incarnation.id >= kIndexEnd) return Error{"no incarnation has that id"};
    return configuration;
}

namespace {

struct ConfigurationHead {
    std::vector<Member> members, before;
    std::vector<NodeId> removed;
    std::uint32_t version = 1;
    RAFTBUS_FIELDS(ConfigurationHead, members, before, removed, version);
};

}  // namespace

Status check_cluster_version(const std::string& what, std::string_view body, Versions own) {
    ConfigurationHead head;
    if (unpack_described(body, head) || head.version <= own.newest) return Done{};
    return Error{what + " belongs to a cluster at version " + std::to_string(head.version) +
                     ", but this release supports " + to_text(own) +
                     "; install a newer release, because the cluster version cannot be lowered",
                 /*newer_format=*/true};
}

bool fulfilled(const Configuration& now, const MemberChange& change) {
    const Member& wanted = change.member;
    const Member* known = among(now.members, wanted.node);
    switch (change.kind) {
        case ChangeKind::add:
            return known && known->peer == wanted.peer && known->client == wanted.client &&
                   (wanted.voter ? known->voter || known->promote : !known->voter);
        case ChangeKind::remove:
            return !known && now.was_removed(wanted.node);
        case ChangeKind::promote:
            return known && known->voter;
        case ChangeKind::demote:
            return known && !known->voter && known->promote == wanted.voter &&
                   (!wanted.disk || known->disk == wanted.disk);
        case ChangeKind::incarnate:
            return now.incarnation.id == change.incarnation;
        case ChangeKind::skip:  // only the index of the configuration shows it
            return false;
        case ChangeKind::succeed:
            return std::ranges::all_of(change.predecessors, [&](std::uint64_t id) {
                return std::ranges::contains(now.predecessors, id);
            });
        case ChangeKind::update:
        case ChangeKind::moved:
            return known && (wanted.peer.empty() || known->peer == wanted.peer) &&
                   (wanted.client.empty() || known->client == wanted.client) &&
                   relabelled(known->labels, wanted.labels) == known->labels;
    }
    return false;
}

Result<Configuration> planned(const Configuration& now, const MemberChange& change) {
    CHECK(!now.joint(), "one change at a time");
    switch (change.kind) {
        case ChangeKind::add:
            return plan_add(now, change.member);
        case ChangeKind::remove:
            return plan_remove(now, change.member.node);
        case ChangeKind::promote:
            return plan_promote(now, change.member.node);
        case ChangeKind::demote:
            return plan_demote(now, change.member);
        case ChangeKind::incarnate:
            return plan_incarnation(now, change);
        case ChangeKind::skip:
            return plan_skip(now, change);
        case ChangeKind::succeed:
            return plan_succession(now, change);
        case ChangeKind::update:
        case ChangeKind::moved:
            return plan_update(now, change);
    }
    return Error{"this release does not support that membership change"};
}

Configuration promoted(const Configuration& now, NodeId learner) {
    CHECK(!now.joint(), "one change at a time");
    Configuration joint = now;
    joint.before = now.members;
    if (Member* member = among(joint.members, learner)) {
        member->voter = true;
        member->promote = false;
    }
    return joint;
}

Configuration completed(const Configuration& joint) {
    CHECK(joint.joint());
    Configuration done = joint;
    done.before.clear();
    for (const Member& member : joint.before)
        if (!among(joint.members, member.node)) forget(done, member.node);
    return done;
}

Stranger stranger(const Configuration& own, LogIndex in_force, NodeId node,
                  const Credentials& credentials) {
    if (!own.formed) return Stranger::no;
    if (credentials.cluster && credentials.cluster != own.cluster) return Stranger::another_cluster;
    const bool ahead = credentials.cluster == own.cluster && credentials.configured > in_force;
    if (ahead || !credentials.disk) return Stranger::no;
    const auto bound_to = [&](const std::vector<Member>& half) {
        const Member* member = among(half, node);
        return member && member->disk == credentials.disk;
    };
    const Member* now = among(own.members, node);
    const bool bound = (now && now->disk) || (!now && own.disk_of(node));
    if (!bound || bound_to(own.members) || bound_to(own.before)) return Stranger::no;
    return Stranger::another_disk;
}

std::string id_text(std::uint64_t id) {
    return hex(id);
}

std::vector<std::uint64_t> ids_in(std::string_view text) {
    std::vector<std::uint64_t> ids;
    for (const auto part : std::views::split(text, ',')) {
        std::uint64_t id = 0;
        std::from_chars(part.data(), part.data() + part.size(), id, 16);
        if (id == 0 || id_text(id) != std::string_view(part)) return {};
        ids.push_back(id);
    }
    return ids;
}

std::string endpoint_fault(std::string_view endpoint) {
    const auto parsed = parse_reachable(endpoint);
    return parsed ? std::string() : parsed.error().message;
}

}  // namespace raftbus
