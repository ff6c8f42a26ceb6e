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

#include "messages/fields.hpp"
#include "messages/local/state.hpp"
#include "messages/raft/membership.hpp"
#include "messages/settings.hpp"
#include "messages/time_buckets.hpp"
#include "messages/types.hpp"

namespace raftbus {

enum class RoleName : std::uint8_t { follower, pre_candidate, candidate, leader };

// election -> gateway: where to send proposals and reads. A hint: the leader may have changed.
struct LeaderChanged {
    Term term;
    NodeId leader;  // 0: none known
    RAFTBUS_FIELDS(LeaderChanged, term, leader);
};
// replicator -> gateway: one of these has changed in the committed configuration, or other members
// say that this node was removed.
struct ClusterChanged {
    std::uint32_t version = 1;  // that the cluster speaks
    Incarnation incarnation;
    bool expelled = false;  // this node was removed
    RAFTBUS_FIELDS(ClusterChanged, version, incarnation, expelled);
};

// gateway -> election, replicator, state machine; bus -> gateway: send a report.
struct AskReport {
    std::uint64_t ask = 0;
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

// election -> gateway: the report.
struct ElectionReport {
    std::uint64_t ask = 0;
    RoleName role = RoleName::follower;
    Term term;
    NodeId leader;
    std::vector<std::uint64_t> leader_changes = {};  // by LeaderLoss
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
// replicator -> gateway: the report.
struct ReplicatorReport {
    std::uint64_t ask = 0;
    LogIndex first, last, commit;
    std::vector<Member> members;
    bool storage_answers = true;
    bool member = true;             // this node is a member, as far as it knows
    std::uint32_t version = 1;      // that the cluster speaks
    bool storage_full = false;      // the disk has no room for the log
    std::uint64_t cluster = 0;      // its id; 0: not formed yet, as far as this node knows
    std::uint64_t incarnation = 0;  // of the cluster
    bool kept_out = false;          // the cluster knows this node by another data directory
    LogIndex leader_commit = {};    // the highest that a leader has named; may be beyond this log
    std::vector<FollowerReport> followers = {};  // only at a leader
    LogEndReport end = {};
    // Since the leader was last heard; at a leader, a majority. nullopt: not in this term.
    std::optional<Duration> leader_age = {};
    Duration promised = {};       // The node has promised not to vote for this much longer.
    WallTime epoch = {};          // As in the configuration.
    NodeId highest_removed = {};  // The highest id of a former member; 0 if none was removed.
    RAFTBUS_FIELDS(ReplicatorReport, ask, first, last, commit, members, storage_answers, member,
                   version, storage_full, cluster, incarnation, kept_out, leader_commit, followers,
                   end, leader_age, promised, epoch, highest_removed);
};
// All numbers are 0 if the program has no user's machine.
struct MachineCounts {
    std::uint64_t version = 0;   // The version in force.
    std::uint64_t commands = 0;  // Since the cluster was formed.
    std::uint64_t image_bytes = 0, journal_bytes = 0;
    std::uint64_t saves = 0;  // Since the node started or installed a snapshot.
    RAFTBUS_FIELDS(MachineCounts, version, commands, image_bytes, journal_bytes, saves);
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
    RAFTBUS_FIELDS(StateCounts, sessions, expiring, flushed, snapshot_bytes, snapshot_received,
                   leases, history_first, history_bytes, history_cut, background_lookups,
                   blocking_lookups, quota_keys_used, quota_bytes_used, archive_gaps, archive_lag,
                   flush_times, machine);
};
// state machine -> gateway: the report.
struct StateReport {
    std::uint64_t ask = 0;
    LogIndex applied;
    std::uint64_t digest = 0;  // of the state at `applied`
    std::uint64_t keys = 0;    // an estimate
    std::optional<Divergence> diverged;
    std::uint64_t most_work = 0;  // in one burst so far (storage/kv/work.hpp)
    std::optional<StateDamage> damaged;
    ValueUsage values = {};
    StateCounts counts = {};
    RAFTBUS_FIELDS(StateReport, ask, applied, digest, keys, diverged, most_work, damaged, values,
                   counts);
};

// The requests of one op that were answered alike, since the start.
struct RequestTimes {
    std::string op;    // "SET"; "none": refused on arrival
    std::string code;  // "OK", or the error's
    TimeBuckets times;
    RAFTBUS_FIELDS(RequestTimes, op, code, times);
};
// One connection's requests in flight.
struct ClientLoad {
    static constexpr std::size_t kReportedMax = 8;
    std::uint32_t client = 0;  // a checksum of its routing id
    std::uint64_t requests = 0;
    RAFTBUS_FIELDS(ClientLoad, client, requests);
};
// gateway -> bus: the report, for those who watch the node from outside
// (docs/operations/monitoring.md).
struct GatewayReport {
    std::uint64_t ask = 0;
    SharedBytes status;  // a reply to STATUS
    std::vector<RequestTimes> requests;
    std::vector<FollowerReport> followers;
    std::uint64_t watches = 0;
    std::vector<std::uint64_t> leader_changes;  // by LeaderLoss
    LogEndReport end;
    StateCounts counts;
    std::vector<ClientLoad> busiest = {};
    WallTime credential_expiry = {};  // When the next credential expires; 0 if none does.
    // The node knows of recent revocations, so it may show key names to those who trace it.
    bool shows_keys = true;
    RAFTBUS_FIELDS(GatewayReport, ask, status, requests, followers, watches, leader_changes, end,
                   counts, busiest, credential_expiry, shows_keys);
};

}  // namespace raftbus
