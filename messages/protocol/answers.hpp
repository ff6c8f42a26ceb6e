// SPDX-License-Identifier: MPL-2.0
// answers: what a node answers its clients, as plain structs, most of them views.
// Must not know: msgpack (replies.hpp encodes them).
#pragma once

#include "messages/local/views.hpp"
#include "messages/protocol/protocol.hpp"
#include "messages/raft/alarms.hpp"

namespace raftbus::client {

struct WriteReply {
    std::uint64_t revision = 0;
    std::optional<bool> found;  // DELETE only
};
struct SessionReply {
    std::uint64_t session = 0;
};
struct TxnReply {
    const Transacted& answer;
};
struct GetReply {
    const GetAnswer& answer;
    std::optional<LogIndex> applied;  // local reads only
    LogIndex at = {};                 // the revision that was read
};
struct TtlReply {
    GetReply get;
    KeyTtl ttl;
};
struct ScanReply {
    const ScanAnswer& answer;
    std::optional<LogIndex> applied;  // local reads only
    LogIndex at = {};                 // the revision that was read
};
struct PackedScanReply {
    const PackedScan& answer;
    std::optional<LogIndex> applied;  // local reads only
    LogIndex at = {};                 // the revision that was read
};
struct CountReply {
    const CountAnswer& answer;
    std::optional<LogIndex> applied;  // local reads only
};
struct HistoryReply {
    const HistoryAnswer& answer;
};
// Of LeaseForm::renewed_one only if that lease lives.
struct LeasesReply {
    const LeaseAnswer& answer;
    LogIndex applied;
};
struct QuotasReply {
    const QuotaAnswer& answer;
};
struct QueryReply {
    const MachineAnswer& answer;
    std::optional<LogIndex> applied;  // It is set for local reads only.
    LogIndex at;
};
struct HeartbeatReply {
    NodeId leader;
    Term term;
    std::uint64_t round_trip_us = 0;
};
struct ElectReply {
    NodeId leader;
    Term term;
};

struct SnapshotReply {
    LogIndex index;  // flushed up to here, and the log compacted if possible
};

struct BackupScheduledReply {};

struct BackupReply {
    const BackupPiece& piece;
};

struct ViewReply {
    const ViewPiece& piece;
};

struct ViewClosedReply {};

// A user whose previous key has reached this node since the rotation.
struct PreviousUse {
    std::string_view name;
    std::uint64_t idle_ms = 0;  // The time since the last request with that key.
};
struct KeysReply {
    const auth::Keyring& keyring;
    std::string_view name = {};  // See Keys::name.
    std::vector<PreviousUse> previous_uses = {};
};
struct AuditReply {
    const AuditRead& page;
};
struct MemberInfo {
    Member member;
    std::string trace;                     // ZeroMQ endpoint; empty: none, or not known
    std::uint32_t oldest = 0, newest = 0;  // wire versions that it speaks; 0: not known here
    std::string etcd = {};                 // The URL of the etcd port; empty if off or not known.
};
struct MembersReply {
    const std::vector<MemberInfo>& members;
};
// An option that should have the same value on all nodes.
struct CommonOption {
    std::string name, value;
    RAFTBUS_STATE(name, value);
};
struct StatusReply {
    NodeId node;
    std::string_view cluster;
    std::string_view role;
    Term term;
    NodeId leader;
    LogIndex first, last, commit, applied;
    std::uint64_t digest = 0;
    const std::vector<MemberInfo>& members;
    std::string_view version;
    std::uint64_t uptime_ms = 0;
    std::string_view client;
    std::string_view trace;
    bool storage_answers = true;
    bool storage_full = false;  // no room on the disk for the log
    std::uint64_t promise_ms = 0;
    std::uint64_t keys = 0;
    bool member = true;
    bool kept_out = false;  // not removed: the cluster knows it by another data directory
    std::optional<Divergence> diverged;
    std::string_view damaged;  // the part of the state that cannot be read; empty: none is known
    // Requests in flight on this node, and their bytes; bytes of replies that clients have not read
    // yet.
    std::uint64_t in_flight = 0, in_flight_bytes = 0, unread_bytes = 0;
    std::uint64_t clients = 0, clients_refused = 0;  // connections
    std::uint32_t cluster_version = 1;               // that the cluster speaks
    std::uint32_t oldest = 1, newest = 1;            // wire versions that this node speaks
    std::uint64_t longest_turn_us = 0;               // of the main thread, in processor time
    std::string_view longest_turn;                   // what the thread did
    std::uint64_t most_work = 0;  // of the state machine in one burst (storage/kv/work.hpp)
    ValueUsage values;
    std::vector<UnreachablePeer> unreachable;  // members that this node cannot reach
    std::string_view cluster_name;             // as files and peers know the cluster
    std::uint64_t incarnation = 0;             // of the cluster; 0: it has none
    std::string_view security = {};            // As NodeConfig::security() describes it.
    std::uint64_t unauthorized = 0;  // requests that were refused as such, since the start
    std::uint64_t behind = 0;        // entries that are known to be committed, and not applied here
    StateCounts counts = {};
    std::vector<SettingValue> settings = {};  // in force on this node
    std::string_view page = {};               // The URL of the web UI; empty if it is off.
    std::string_view user = {};               // The user who asks; empty without a credential.
    std::vector<CommonOption> options = {};
    WallTime epoch = {};  // As in the configuration.
    NodeId highest_removed = {};
    std::uint64_t machine_supports = 0;  // The version of the program's machine; 0 without one.
    bool login_required = false;         // The cluster requires passwords.
    std::vector<NodeAlarm> alarms = {};  // Those of all members.
    std::optional<Quota> backend_quota = {};
    std::string_view overload = {};  // The reason of recent refusals for overload, if any.
    std::string_view stalled = {};   // During a stall, the entry and what it waits for.
    std::string_view founding = {};  // Names the initial peers that a new cluster waits for.
    std::vector<std::uint64_t> predecessors = {};  // As in the configuration.
};

// A watch has begun: every change after the revision will be reported.
struct WatchingReply {
    LogIndex revision;
    std::uint64_t incarnation = 0;  // 0: the cluster speaks version 1, which has none
};
// `seq`: its place in the stream, from 1, the first answer not counted.
struct WatchEventReply {
    const WatchEvent& event;
    bool more = false;       // another change of the same revision follows
    std::uint64_t part = 0;  // its place among those of its revision in this stream, from 0
    std::uint64_t seq = 1;
};
struct ProgressReply {
    LogIndex revision;  // every change up to it was reported
    std::uint64_t seq = 1;
    std::optional<std::uint64_t> leader_age_ms = {};  // nullopt: this node has heard of no leader
};
struct CancelledReply {};
struct KeepAliveReply {
    std::uint64_t watches = 0;  // of this route
    // All these watches have been sent every change up to this revision, and none beyond it.
    std::optional<LogIndex> revision = {};
};
struct IncarnateReply {
    std::uint64_t incarnation = 0;
    LogIndex revision;  // with which it began
};

// A condition or a step of a transaction in the log.
struct LogStep {
    std::string_view branch;  // "if", "then" or "else"
    std::string_view kind;    // As in LogEntry; empty for a condition.
    KeyUse keys;
};
struct LogEntry {
    LogIndex index;
    Term term;
    NodeId leader;
    std::string_view kind;                  // "set", "delete", "no-op", "config", "session", …
    std::optional<std::string_view> key;    // set, delete
    std::optional<std::string_view> value;  // set
    std::vector<LogStep> steps = {};        // An operation on a range has one step.
};
struct LogReply {
    const std::vector<LogEntry>& entries;
    LogIndex first, last;  // of the whole log
    bool more = false;     // entries are left between the last one here and `last`
};

}  // namespace raftbus::client
