// SPDX-License-Identifier: MPL-2.0
// membership: the members of a cluster, as a value, and how they may change (Raft §6, Diss. §4).
//
// Owns: a configuration, its form as the body of a BatchKind::config batch, its voter sets, and
// which changes are valid. Pure. Must not know: logs, leaders, which nodes are reachable.
//
// Voters change by joint consensus: first a joint configuration, which needs a majority of the
// outgoing voter set and one of the incoming set; when that is committed, one with the incoming set
// alone. Learners count in no majority, so one configuration is enough for them.
#pragma once

#include <algorithm>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/bytes.hpp"
#include "base/fields.hpp"
#include "base/result.hpp"
#include "base/types.hpp"
#include "messages/raft/versions.hpp"

namespace raftbus {

// How etcd's API describes a member. Raft does not use these texts.
struct MemberLabels {
    static constexpr std::size_t kBytesMax = 1'024;  // This limit applies to each field.

    std::string name = {};                         // It is empty until the member has started.
    std::string peer_urls = {}, client_urls = {};  // Commas separate the URLs.
    bool empty() const { return name.empty() && peer_urls.empty() && client_urls.empty(); }
    RAFTBUS_FIELDS(MemberLabels, name, peer_urls, client_urls);
};

struct Member {
    NodeId node;
    bool voter = true;       // false: learner
    std::string peer;        // ZeroMQ endpoint for peers
    std::string client;      // ZeroMQ endpoint for clients; empty: not known
    bool promote = false;    // a learner that becomes a voter as soon as it has caught up
    std::uint64_t disk = 0;  // the id of its data directory; 0: not bound to one yet
    MemberLabels labels = {};
    std::size_t fields_in_use() const { return labels.empty() ? 6 : 7; }
    RAFTBUS_FIELDS(Member, node, voter, peer, client, promote, disk, labels);
};

// Names the history that a log's indexes belong to. Drawn when the cluster begins to speak version
// 2, and again whenever the history breaks off: revisions and sessions that clients remember from
// an earlier incarnation mean nothing in a later one, whose revisions are all greater.
struct Incarnation {
    enum class Cause : std::uint8_t { formed, restored, recovered };

    std::uint64_t id = 0;  // random, below 2^53; 0: the cluster speaks version 1
    LogIndex since;        // the entry that began it; 0: it began with the log
    Cause cause = Cause::formed;
    RAFTBUS_FIELDS(Incarnation, id, since, cause);
};

struct Configuration {
    std::vector<Member> members;  // ascending by node; at least one voter
    std::vector<Member> before;   // not empty: joint; the members before the change, who vote, too
    std::vector<NodeId> removed;  // former members: their ids are never used again
    std::uint32_t version = 1;    // that the cluster speaks: all members know it. Never decreases
    Incarnation incarnation;
    std::uint64_t cluster = 0;  // drawn when the cluster was formed; 0: it has no id yet
    bool formed = false;        // the entry with that id is committed for certain
    std::string by = {};        // the name that asked for it; empty: the cluster itself, or no name
    WallTime asked = {};        // when, by the leader's clock; 0 without a name
    WallTime epoch = {};        // revision_by_clock() counts from here; 0: the cluster has no epoch
    // The ids of the clusters whose clients may move to this one, oldest first.
    std::vector<std::uint64_t> predecessors = {};
    std::size_t fields_in_use() const {
        if (!predecessors.empty()) return 11;
        return epoch == WallTime() ? 9 : 10;
    }
    RAFTBUS_FIELDS(Configuration, members, before, removed, version, incarnation, cluster, formed,
                   by, asked, epoch, predecessors);

    bool joint() const { return !before.empty(); }
    // Looks among the members and, while joint, among those before; null: in neither.
    const Member* find(NodeId node) const;
    // The node is in one of the voter sets.
    bool voter(NodeId node) const;
    bool was_removed(NodeId node) const;
    // The members and, while joint, those that are leaving. Ascending.
    std::vector<Member> everybody() const;
    // The incoming voter set and, while joint, the outgoing one; each ascending.
    std::vector<std::vector<NodeId>> voter_sets() const;
    // The voters of all sets, ascending.
    std::vector<NodeId> voters() const;
    // The data directory that the node is bound to, as a voter if it is one; 0: none.
    std::uint64_t disk_of(NodeId node) const;
    // Whether the node's answers count in a majority when they name this data directory.
    // A member that is bound to no directory never counts: so two
    // majorities always share a directory, not only a node's id.
    bool counts(NodeId node, std::uint64_t disk) const;
};

inline constexpr std::size_t kPredecessorsMax = 64;  // A cluster forgets the oldest beyond these.
// Returns the predecessors of a cluster that succeeds the one with this configuration.
std::vector<std::uint64_t> lineage_of(const Configuration& configuration);

// The members may come in any order.
Configuration configuration_of(std::vector<Member> members);

// The incarnation that an entry at `since` begins. `id` is random; the result's is below 2^53, and
// not 0.
Incarnation next_incarnation(std::uint64_t id, LogIndex since, Incarnation::Cause cause);
// How many indexes are skipped before an incarnation whose revisions must be greater than all that
// were ever assigned: more than a cluster assigns between two backups.
inline constexpr std::uint64_t kIncarnationGap = std::uint64_t{1} << 40;
// Returns the epoch of a cluster that is formed now. It is at least two gaps in the past, which
// tolerates a clock that is one gap behind. It changes only every 204 days, so most clusters that
// replace each other share it even if they have no backup in common.
inline WallTime epoch_of_new_cluster(WallTime now) {
    constexpr std::int64_t kStep = std::int64_t{1} << 44, kAge = 2 * kIncarnationGap;
    return WallTime(std::max(now.value - kAge, std::int64_t{0}) / kStep * kStep);
}
// The same copy may be restored twice, and knows nothing of the revisions of the first time. So
// they also continue above the microseconds since the epoch, which grow faster. An epoch that the
// clock contradicts is ignored. Returns 0 if the clock is absurd.
inline LogIndex revision_by_clock(WallTime now, WallTime epoch) {
    const auto us = static_cast<std::uint64_t>(now.value);
    const auto start = static_cast<std::uint64_t>(epoch.value);
    if (us >= kIndexEnd / 16 * 7) return {};
    return LogIndex(us > start && us - start >= kIncarnationGap ? us - start : us);
}
// Returns the epoch of a cluster whose revisions rise above `above`. Once they have been counted
// from 1970, the cluster has no epoch.
inline WallTime epoch_above(LogIndex above, WallTime epoch) {
    constexpr LogIndex kMicrosecondsUntil2005(std::uint64_t{1} << 50);
    return above < kMicrosecondsUntil2005 ? epoch : WallTime();
}
// The index that a gap is counted from, given the last index that is known. While revisions stay
// below the time of day plus one gap, every later incarnation begins above them, also one that
// knows nothing of this history. So gaps must not add up: if `above` is such a time, and the gap
// after it already ends beyond `last`, it counts alone.
inline LogIndex gap_origin(LogIndex last, LogIndex above, std::uint64_t gap = kIncarnationGap) {
    return above.value >= kIncarnationGap && last < above + gap ? above : std::max(last, above);
}

// "the cluster was restored from a backup at revision 17"; empty for one that was formed.
std::string told(const Incarnation& incarnation);

// The body of a config batch, and back. The error says why it is no configuration.
std::string encode_configuration(const Configuration& configuration);
Result<Configuration> decode_configuration(std::string_view body);
// Fails if the encoded configuration has a cluster version beyond `own`, even if its later fields
// cannot be decoded. `what` names the data that has this configuration.
Status check_cluster_version(const std::string& what, std::string_view body,
                             Versions own = kVersions);

// A configuration as stored in a log.
struct StoredConfiguration {
    LogIndex index;    // 0: none
    SharedBytes body;  // as of its batch
    bool operator==(const StoredConfiguration&) const = default;
};

// ---- changes

// `update`: an operator gives a member another
// address; `moved`: the member itself does. `skip`: the leader leaves out the
// indexes up to `above`, and appends a configuration after them. `succeed`: the cluster gets
// further predecessors.
enum class ChangeKind : std::uint8_t {
    add,
    remove,
    promote,
    demote,
    incarnate,
    update,
    moved,
    skip,
    succeed
};

struct MemberChange {
    ChangeKind kind = ChangeKind::add;
    // add: the new member, with `voter` if it is to become one. demote: `node`, `voter` if it is to
    // become one again by itself, and the `disk` that it will return with, if known. update, moved:
    // `node`, its endpoints and its labels; an empty one is unchanged. Otherwise `node` only.
    Member member;
    // incarnate: begin another incarnation, since a backup is about to be restored. Its revisions
    // are greater than `above`, and than all that were assigned here.
    std::uint64_t incarnation = 0;  // its id
    LogIndex above;
    WallTime epoch = {};  // incarnate, skip: the epoch that `above` counts from; 0: the cluster's
    std::vector<std::uint64_t> predecessors = {};  // succeed: the ids to add, oldest first
    std::size_t fields_in_use() const {
        if (!predecessors.empty()) return 6;
        return epoch == WallTime() ? 4 : 5;
    }
    RAFTBUS_FIELDS(MemberChange, kind, member, incarnation, above, epoch, predecessors);
};

// The change is complete. `now` is not joint.
bool fulfilled(const Configuration& now, const MemberChange& change);
// The next configuration to append for a change that is not fulfilled; `now` itself if it is
// appended already and the leader does the rest by itself. `now` is not joint (CHECKed). The error
// says what is wrong.
Result<Configuration> planned(const Configuration& now, const MemberChange& change);
// Joint: the learner becomes a voter.
Configuration promoted(const Configuration& now, NodeId learner);
// What follows a joint configuration that is committed.
Configuration completed(const Configuration& joint);

// ---- unknown peers

// What a node says of itself in everything that it sends to others.
struct Credentials {
    std::uint64_t cluster = 0;  // that it belongs to; 0: not formed, as far as it knows
    std::uint64_t disk = 0;     // of its data directory; 0: it has none
    LogIndex configured;        // of the configuration in force there
};
enum class Stranger : std::uint8_t { no, another_cluster, another_disk };
// Whether a node with this configuration in force has to refuse the peer. One that has a later
// configuration of the same cluster is admitted: then it is this node that lags behind.
Stranger stranger(const Configuration& own, LogIndex in_force, NodeId node,
                  const Credentials& credentials);
// The id of a cluster, as operators read it.
[[gnu::cold]] std::string id_text(std::uint64_t id);
// Reads such ids, which commas separate. Returns an empty list if any of them is invalid.
std::vector<std::uint64_t> ids_in(std::string_view text);

// Why other nodes could not connect to the endpoint; empty: they could.
std::string endpoint_fault(std::string_view endpoint);

}  // namespace raftbus
