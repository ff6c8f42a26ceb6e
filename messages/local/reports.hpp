// SPDX-License-Identifier: MPL-2.0
// reports: what election, replicator and state machine of one node tell its gateway about the
// cluster and themselves: who leads, what was committed about the cluster, and the reports from
// which it answers STATUS.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "base/fields.hpp"
#include "base/time_buckets.hpp"
#include "base/types.hpp"
#include "messages/local/state.hpp"
#include "messages/raft/alarms.hpp"
#include "messages/raft/membership.hpp"
#include "messages/settings.hpp"

namespace raftbus {

enum class RoleName : std::uint8_t { follower, pre_candidate, candidate, leader };

// election -> gateway: Tells the gateway where to send writes and reads. It is a hint, because the
// leader may have changed again.
struct LeaderChanged {
    Term term;      // The node's current term.
    NodeId leader;  // The leader, or 0 if the node knows no leader.
    RAFTBUS_FIELDS(LeaderChanged, term, leader);
};
// replicator -> gateway: Reports that a node with an empty log founds no cluster until these
// initial peers have answered.
struct FoundersAwaited {
    std::vector<NodeId> nodes;  // The silent peers. The list is empty when the wait has ended.
    RAFTBUS_FIELDS(FoundersAwaited, nodes);
};
// replicator -> gateway: Reports a committed change of the cluster itself. It also reports that
// other members consider this node removed.
struct ClusterChanged {
    std::uint32_t version = 1;  // The cluster version, which determines the available features.
    // Identifies the cluster's history. A restore or a recovery starts a new incarnation.
    Incarnation incarnation;
    bool expelled = false;  // Whether this node was removed.
    RAFTBUS_FIELDS(ClusterChanged, version, incarnation, expelled);
};

// gateway, bus, state machine -> election, replicator, state machine, gateway: Asks an actor for
// its status. The gateway asks the other three actors for a STATUS request, and the bus asks the
// gateway for metrics. The state machine asks for the leader.
struct AskReport {
    std::uint64_t ask = 0;  // A number that the reply repeats.
    RAFTBUS_FIELDS(AskReport, ask);
};
// Why a node no longer followed, or was, the leader that it had before another.
enum class LeaderLoss : std::uint8_t {
    start,
    disconnected,
    silent,
    no_quorum,
    handover,
    newer_term
};
inline constexpr std::string_view kLeaderLossNames[] = {"start",     "disconnected", "silent",
                                                        "no_quorum", "handover",     "newer_term"};

// election -> gateway, state machine: Answers AskReport with the node's role.
struct ElectionReport {
    std::uint64_t ask = 0;               // The number of the request.
    RoleName role = RoleName::follower;  // The role: follower, pre-candidate, candidate or leader.
    Term term;                           // The node's current term.
    NodeId leader;                       // The leader, or 0 if the node knows no leader.
    // The number of leader changes for each reason in LeaderLoss.
    std::vector<std::uint64_t> leader_changes = {};
    RAFTBUS_FIELDS(ElectionReport, ask, role, term, leader, leader_changes);
};
struct FollowerReport {
    NodeId node;
    LogIndex match;
    std::uint64_t credit_bytes = 0;  // that it may be sent before it acknowledges more
    RAFTBUS_FIELDS(FollowerReport, node, match, credit_bytes);
};
// The newest entries of a log.
struct LogEndReport {
    static constexpr std::size_t kEntries = 32;
    LogIndex durable;
    std::vector<Term> terms;  // of the last entry, the one before it, …
    RAFTBUS_FIELDS(LogEndReport, durable, terms);
};
// replicator -> gateway: Answers AskReport with the status of the log.
struct ReplicatorReport {
    std::uint64_t ask = 0;          // The number of the request.
    LogIndex first;                 // The oldest index in the log.
    LogIndex last;                  // The newest index in the log.
    LogIndex commit;                // The node's commit index.
    std::vector<Member> members;    // The members of the cluster.
    bool storage_answers = true;    // Whether the disk responds in time.
    bool member = true;             // Whether this node is a member, as far as it knows.
    std::uint32_t version = 1;      // The cluster version.
    bool storage_full = false;      // Whether the disk has no room for the log.
    std::uint64_t cluster = 0;      // The cluster's ID, or 0 if this node does not know it yet.
    std::uint64_t incarnation = 0;  // The ID of the cluster's current incarnation.
    bool kept_out = false;  // Whether the cluster knows this node by another data directory.
    // The highest commit index that a leader has announced. It may be beyond this log.
    LogIndex leader_commit = {};
    std::vector<FollowerReport> followers = {};  // At a leader, the progress of each follower.
    LogEndReport end = {};  // The last index on disk, and the terms of the newest entries.
    // The time since the leader was last heard, or at a leader, since a majority was. It is absent
    // without contact in this term.
    std::optional<Duration> leader_age = {};
    Duration promised = {};  // For how much longer the node has promised not to vote.
    // The epoch of the configuration, from which a restore derives its revisions.
    WallTime epoch = {};
    NodeId highest_removed = {};         // The highest ID of a former member, or 0.
    std::vector<NodeAlarm> alarms = {};  // The alarms of disks and states that the leader knows.
    // The IDs of the clusters that this one succeeds, oldest first.
    std::vector<std::uint64_t> predecessors = {};
    RAFTBUS_FIELDS(ReplicatorReport, ask, first, last, commit, members, storage_answers, member,
                   version, storage_full, cluster, incarnation, kept_out, leader_commit, followers,
                   end, leader_age, promised, epoch, highest_removed, alarms, predecessors);
};
// All numbers are 0 if the program has no user's machine.
struct MachineCounts {
    std::uint64_t version = 0;   // The version in force.
    std::uint64_t commands = 0;  // Since the cluster was formed.
    std::uint64_t image_bytes = 0, journal_bytes = 0;
    std::uint64_t saves = 0;              // Since the node started or installed a snapshot.
    std::uint64_t wakes = 0, events = 0;  // Likewise.
    Duration replay_time{};               // How long a start would need for the unsaved commands.
    Duration last_save{};                 // How long the last save took.
    bool saving = false;
    RAFTBUS_FIELDS(MachineCounts, version, commands, image_bytes, journal_bytes, saves, wakes,
                   events, replay_time, last_save, saving);
};

struct StateCounts {
    std::uint64_t sessions = 0;
    std::uint64_t expiring = 0;  // keys
    LogIndex flushed;
    std::uint64_t snapshot_bytes = 0, snapshot_received = 0;  // of the one that is arriving
    std::uint64_t leases = 0;
    LogIndex history_first = {};      // the oldest revision at which all keys can be read
    std::uint64_t history_bytes = 0;  // of the history and of what pins retain
    HistoryCut history_cut = HistoryCut::none;
    // The keys that reader threads have loaded, and the look-ups that could block the main thread.
    std::uint64_t background_lookups = 0, blocking_lookups = 0;
    // The use of the fullest limit on keys and on bytes, in millionths; nullopt without a limit.
    std::optional<std::uint64_t> quota_keys_used = {}, quota_bytes_used = {};
    std::uint64_t archive_gaps = 0;  // The gaps that have begun since the node started.
    std::uint64_t archive_lag = 0;   // The applied entries that are not written yet.
    TimeBuckets flush_times = {};    // How long the flushes of the state took to write.
    MachineCounts machine = {};
    std::uint64_t keys_set = 0, keys_deleted = 0;  // The changes since the state was loaded.
    StoreRevision last_change = {};
    std::uint64_t changes = 0;  // The entries that have changed a key; 0 without key versions.
    RAFTBUS_FIELDS(StateCounts, sessions, expiring, flushed, snapshot_bytes, snapshot_received,
                   leases, history_first, history_bytes, history_cut, background_lookups,
                   blocking_lookups, quota_keys_used, quota_bytes_used, archive_gaps, archive_lag,
                   flush_times, machine, keys_set, keys_deleted, last_change, changes);
};
// state machine -> gateway: Answers AskReport with the status of the state.
struct StateReport {
    std::uint64_t ask = 0;               // The number of the request.
    LogIndex applied;                    // The last applied entry.
    std::uint64_t digest = 0;            // The checksum of the whole state at that index.
    std::uint64_t keys = 0;              // An estimate of the number of keys.
    std::optional<Divergence> diverged;  // Set if the state differs from that of the other nodes.
    std::uint64_t most_work = 0;  // The most work that one burst of messages has caused so far.
    std::optional<StateDamage> damaged;  // Set if a part of the state cannot be read.
    ValueUsage values = {};              // The disk space of large values and of the log.
    StateCounts counts = {};  // Further counters, such as the numbers of sessions and leases.
    std::vector<NodeAlarm> alarms = {};       // The backend quota's alarm, and the manual one.
    std::optional<Quota> backend_quota = {};  // The quota of `--quota-backend-bytes`, if any.
    std::string stalled = {};                 // During a stall, the entry and what it waits for.
    RAFTBUS_FIELDS(StateReport, ask, applied, digest, keys, diverged, most_work, damaged, values,
                   counts, alarms, backend_quota, stalled);
};

// The requests of one op that were answered alike, since the start.
struct RequestTimes {
    std::string op;    // "SET"; "none": refused on arrival
    std::string code;  // "OK", or the error's
    TimeBuckets times;
    RAFTBUS_FIELDS(RequestTimes, op, code, times);
};
// The number of one client's requests in flight, or of its watches.
struct ClientLoad {
    SharedBytes route;
    std::uint64_t count = 0;
    RAFTBUS_FIELDS(ClientLoad, route, count);
};
// A client that watches a lock in order to take it.
struct LockWaiter {
    SharedBytes route;
    SharedBytes lock;  // See messages/protocol/lock_keys.hpp.
    RAFTBUS_FIELDS(LockWaiter, route, lock);
};
// gateway -> bus: Answers AskReport with the data for metrics.
struct GatewayReport {
    std::uint64_t ask = 0;                  // The number of the request.
    SharedBytes status;                     // An encoded reply to STATUS.
    std::vector<RequestTimes> requests;     // The latencies of requests, by operation and result.
    std::vector<FollowerReport> followers;  // At a leader, the progress of each follower.
    std::uint64_t watches = 0;              // The number of open watches.
    // The number of leader changes for each reason in LeaderLoss.
    std::vector<std::uint64_t> leader_changes;
    LogEndReport end;    // The last index on disk, and the terms of the newest entries.
    StateCounts counts;  // The counters from StateReport.
    std::vector<ClientLoad> busiest = {};  // The connections with the most requests in flight.
    // When the next credential expires, or 0 if no credential expires.
    WallTime credential_expiry = {};
    // Whether the node knows of recent revocations, and may therefore show key names to users who
    // trace it.
    bool shows_keys = true;
    std::vector<ClientLoad> watchers = {};  // The clients with the most watches.
    std::vector<LockWaiter> waiters = {};   // The clients that have waited longest for a lock.
    RAFTBUS_FIELDS(GatewayReport, ask, status, requests, followers, watches, leader_changes, end,
                   counts, busiest, credential_expiry, shows_keys, watchers, waiters);
};

}  // namespace raftbus
