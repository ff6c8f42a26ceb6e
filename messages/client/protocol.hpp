// SPDX-License-Identifier: MPL-2.0
// protocol: what clients ask of a node, and what it answers, as plain structs.
//
// Owns: the vocabulary of the client protocol (docs/protocol.md). Requests are views into the frame
// they came in. Must not know: msgpack, sockets, how requests are carried out.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "messages/access/keyring.hpp"
#include "messages/local/backups.hpp"
#include "messages/local/local.hpp"
#include "messages/local/watches.hpp"
#include "messages/raft/membership.hpp"
#include "messages/types.hpp"

namespace raftbus::client {

enum class Consistency : std::uint8_t { linearizable, lease, local };

// A write happens only if every condition that is set holds for the key.
struct Condition {
    std::optional<std::uint64_t> if_revision;  // of its last write; 0: only if the key is absent
    std::optional<std::string_view> if_value;
    bool operator==(const Condition&) const = default;
};

// ---- operations

struct Set {
    std::string_view key;
    std::string_view value;
    Condition condition;
    std::optional<std::uint64_t> ttl_ms;  // the key expires after this time; from 1, below 2^53
};
struct Get {
    std::string_view key;
    Consistency consistency = Consistency::linearizable;
};
struct Delete {
    std::string_view key;
    Condition condition;
};
struct NoOp {};

struct Prefix {
    std::string_view prefix;  // empty: every key
};
// The smallest key above all that begin with `prefix`; nullopt if there is no such key.
std::optional<std::string> end_of_prefix(std::string_view prefix);
struct Range {
    std::string_view start;  // inclusive
    std::string_view end;    // exclusive
};
struct Scan {
    std::variant<Prefix, Range> keys;
    std::uint64_t limit = 1000;  // items, from 1
    bool keys_only = false;
    Consistency consistency = Consistency::linearizable;
};

struct Status {};
struct Heartbeat {};
struct Log {
    LogIndex from;               // 0: from the oldest
    std::uint64_t limit = 1000;  // entries, from 1
};
struct Elect {
    std::optional<NodeId> node;  // nullopt: the node that is asked
};
struct Members {};
struct Snapshot {};
struct Add {
    NodeId node;
    std::string_view peer;    // ZeroMQ endpoint
    std::string_view client;  // ZeroMQ endpoint
    bool learner = false;     // it stays a learner
};
struct Remove {
    NodeId node;
};
struct Promote {
    NodeId node;
};
struct OpenSession {};
struct Demote {
    NodeId node;
    bool learner = false;    // it stays a learner
    std::uint64_t disk = 0;  // the data directory that it will return with; 0: any
};
struct Backup {
    std::uint64_t backup = 0;  // 0: begin one, of what this node has applied
    std::uint64_t offset = 0;
};

// A condition on a key; exactly one of the three is set.
struct TxnCondition {
    std::string_view key;
    std::optional<std::string_view> value;
    std::optional<std::uint64_t> revision;  // of its last write; 0: it is absent
    std::optional<bool> present;
};
// Their conditions and consistency are ignored.
using TxnStep = std::variant<Set, Delete, Get, Scan>;
// If all conditions hold the steps of `then` are carried out, or else those of `otherwise`.
struct TxnParts {
    std::vector<TxnCondition> conditions;
    std::vector<TxnStep> then;
    std::vector<TxnStep> otherwise;
};
// A valid transaction, which read_txn() takes apart: its lists would make every request larger.
struct Txn {
    std::string_view map;  // the request
    std::uint32_t conditions = 0, then = 0, otherwise = 0;
};
inline constexpr std::size_t kTxnPartsMax = 128;  // conditions and steps of one transaction

// Has an id, which all its replies carry.
struct Watch {
    std::string_view key;
    bool prefix = false;                       // every key that begins with it
    std::optional<std::uint64_t> from;         // revision; nullopt: from now on
    std::optional<std::uint64_t> progress_ms;  // how often to report progress if nothing changes
    std::uint64_t from_part = 0;    // how many changes of revision `from` the client has already
    std::uint64_t incarnation = 0;  // that `from` belongs to; 0: not said
    // The client promises to send something at least this often: if it does not, it counts as gone.
    // nullopt: it promises nothing.
    std::optional<std::uint64_t> keepalive_ms;
};
struct Cancel {};
// A sign of life for all watches of the client's route.
struct KeepAlive {};
// The node has another address from now on. Empty: that one is unchanged; not both are empty.
struct Update {
    NodeId node;
    std::string_view peer;
    std::string_view client;
};
// Begins another incarnation, whose revisions are above all of this one and above `above`.
struct Incarnate {
    LogIndex above;
};

struct Keys {};
// A valid change of the keyring, which read_change() takes apart.
struct ChangeKey {
    std::string_view map;  // the request
};
struct Audit {
    LogIndex from;
    std::string_view key, by;  // empty: any
};

using Operation =
    std::variant<Set, Get, Delete, NoOp, Scan, Status, Heartbeat, Log, Elect, Members, Snapshot,
                 Add, Remove, Promote, OpenSession, Txn, Watch, Cancel, Demote, Backup, KeepAlive,
                 Incarnate, Update, Keys, ChangeKey, Audit>;

// An operation's number in Operation.
enum class Op : std::uint8_t {
    set,
    get,
    erase,
    no_op,
    scan,
    status,
    heartbeat,
    log,
    elect,
    members,
    snapshot,
    add,
    remove,
    promote,
    session,
    txn,
    watch,
    cancel,
    demote,
    backup,
    keep_alive,
    incarnate,
    update,
    keys,
    change_key,
    audit
};
// As on the wire, in the order of Op.
inline constexpr std::string_view kOpNames[] = {
    "SET",       "GET",    "DELETE",  "NO-OP",      "SCAN",   "STATUS", "HEARTBEAT",
    "LOG",       "ELECT",  "MEMBERS", "SNAPSHOT",   "ADD",    "REMOVE", "PROMOTE",
    "SESSION",   "TXN",    "WATCH",   "CANCEL",     "DEMOTE", "BACKUP", "KEEPALIVE",
    "INCARNATE", "UPDATE", "KEYS",    "CHANGE-KEY", "AUDIT"};
static_assert(std::size(kOpNames) == std::variant_size_v<Operation>);
inline Op op_of(const Operation& operation) {
    return static_cast<Op>(operation.index());
}

// A write's place in its session: sent again under the same number it is not executed again.
struct SessionUse {
    std::uint64_t session = 0;
    std::uint64_t seq = 0;  // from 1, below 2^53
};

struct Request {
    Operation operation;
    std::optional<SessionUse> session;           // writes only
    std::optional<std::uint64_t> timeout_ms;     // from 1; nullopt: the node's default
    bool trace = false;                          // the reply is to name the request in traces
    std::string_view traceparent = {};           // W3C Trace Context; empty: none
    std::optional<std::uint64_t> needs_version;  // refused if the cluster speaks an older one
};

// ---- failures

enum class ErrorCode : std::uint8_t {
    bad_request,
    too_large,
    condition_failed,
    no_leader,
    busy,
    no_space,
    timeout,
    unsupported,
    session_expired,
    compacted,
    bad_revision,
    damaged,
    unauthorized,
};
// As on the wire: "BAD_REQUEST".
std::string_view to_string(ErrorCode code);
// False: certain not to have been executed, and never to be.
constexpr bool may_be_executed(ErrorCode code) {
    return code == ErrorCode::timeout;
}

struct Failure {
    ErrorCode code = ErrorCode::bad_request;
    std::string message;  // the cause and, where there is one, the next step; UTF-8
    std::optional<ConditionFailed> current;  // condition_failed: the key as it is
    bool unknown = false;  // it may have been executed all the same, whatever the code says
    std::optional<LogIndex> first = {};  // compacted: the oldest revision that is left
    // Of a watch: every change up to this revision was sent. bad_revision: the cluster's newest.
    std::optional<LogIndex> told = {};
    std::uint64_t seq = 0;          // of a watch: its place in the stream, from 1; 0: none
    std::uint64_t incarnation = 0;  // of the revisions that are named; 0: not said
    std::string needs = {};         // unauthorized: the missing permission
    WallTime time = {};             // unauthorized: the node's clock, if a key is not honoured
};

// ---- replies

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
};
struct ScanReply {
    const ScanAnswer& answer;
    std::optional<LogIndex> applied;  // local reads only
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

struct BackupReply {
    const BackupPiece& piece;
};

struct KeysReply {
    const auth::Keyring& keyring;
};
struct AuditReply {
    const AuditRead& page;
};
struct MemberInfo {
    Member member;
    std::string trace;                     // ZeroMQ endpoint; empty: none, or not known
    std::uint32_t oldest = 0, newest = 0;  // wire versions that it speaks; 0: not known here
};
struct MembersReply {
    const std::vector<MemberInfo>& members;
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
    std::string_view security = {};            // "keys", "transition", "loopback" or "insecure"
    std::uint64_t unauthorized = 0;  // requests that were refused as such, since the start
    std::uint64_t behind = 0;        // entries that are known to be committed, and not applied here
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
};
struct CancelledReply {};
struct KeepAliveReply {
    std::uint64_t watches = 0;  // of this route
};
struct IncarnateReply {
    std::uint64_t incarnation = 0;
    LogIndex revision;  // with which it began
};

struct LogEntry {
    LogIndex index;
    Term term;
    NodeId leader;
    std::string_view kind;                  // "set", "delete", "no-op", "config", "session", …
    std::optional<std::string_view> key;    // set, delete
    std::optional<std::string_view> value;  // set
};
struct LogReply {
    const std::vector<LogEntry>& entries;
    LogIndex first, last;  // of the whole log
    bool more = false;     // entries are left between the last one here and `last`
};

// ---- words

// The operation on one line, values as their size: "Set colour (3 B)".
std::string to_text(const Operation& operation);
// `text` in printable ASCII, at most `length_max` of its bytes: other bytes become \xNN.
std::string printable(std::string_view text, std::size_t length_max = 64);

}  // namespace raftbus::client
