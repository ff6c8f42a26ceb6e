// SPDX-License-Identifier: MPL-2.0
// protocol: what clients ask of a node, and how that fails, as plain structs. answers.hpp has the
// other replies.
//
// Owns: the vocabulary of the client protocol (docs/reference/protocol.md). Requests are views into
// the frame they came in. Must not know: msgpack, sockets, how requests are carried out.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "messages/auth/keyring.hpp"
#include "messages/incident.hpp"
#include "messages/local/backups.hpp"
#include "messages/local/local.hpp"
#include "messages/local/watches.hpp"
#include "messages/protocol/key_prefix.hpp"
#include "messages/raft/membership.hpp"
#include "messages/settings.hpp"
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

struct Prefix {
    std::string_view prefix;  // empty: every key
};
struct Range {
    std::string_view start;               // inclusive
    std::optional<std::string_view> end;  // exclusive; nullopt: up to the last key
};
using KeySpan = std::variant<Prefix, Range>;

struct Set {
    std::string_view key;
    std::string_view value;
    Condition condition;
    std::optional<std::uint64_t> ttl_ms;  // the key expires after this time; from 1, below 2^53
    std::uint64_t lease = 0;              // the key goes with it; 0: none
    bool previous = false;                // the reply tells what the key held
    bool sequence = false;                // the revision is appended to the key
    bool keep_ttl = false;                // the key keeps its expiry time or its lease
    bool plain() const { return !lease && !previous && !sequence && !keep_ttl; }
};
inline constexpr std::size_t kSequenceDigits = 16;
struct Get {
    std::string_view key;
    Consistency consistency = Consistency::linearizable;
    LogIndex as_of = {};    // 0: the newest revision
    bool with_ttl = false;  // the reply also has the key's remaining time and its lease
};
struct Delete {
    std::string_view key;
    Condition condition;
    bool previous = false;
};
struct DeleteRange {
    KeySpan keys;
    std::uint64_t limit = 0;  // keys; 0: all
};
struct NoOp {};
struct Increment {
    std::string_view key;
    std::int64_t by = 1;
    Condition condition;
};
struct Append {
    std::string_view key;
    std::string_view value;
    Condition condition;
};

struct Scan {
    KeySpan keys;
    std::uint64_t limit = 1000;  // items, from 1
    bool keys_only = false;
    Consistency consistency = Consistency::linearizable;
    bool reverse = false;
    LogIndex as_of = {};
    std::uint64_t min_revision = 0, max_revision = UINT64_MAX;  // of the keys, inclusive
    bool filters() const { return min_revision > 0 || max_revision < UINT64_MAX; }
};
struct Count {
    Scan scan;  // whose limit is ignored
};
struct History {
    Get get;
    std::uint64_t limit = 1000;                // changes, from 1
    std::optional<std::uint64_t> offset = {};  // the number of the newest changes to leave out
};

struct GrantLease {
    std::uint64_t ttl_ms = 0;
    // A restore chooses the id, the remaining time and the owner's place in the keyring.
    std::uint64_t lease = 0, left_ms = 0, owner = 0;
};
// A valid renewal, whose leases read_renewal() lists.
struct Renew {
    std::string_view map;     // the request
    bool many = false;        // it has a list
    std::uint32_t count = 0;  // of its leases
};
inline constexpr std::size_t kRenewedMax = 100'000;  // leases in that list
struct Revoke {
    std::uint64_t lease = 0;
};
struct ListLeases {
    std::uint64_t lease = 0;  // only this one; 0: all
    std::uint64_t after = 0;
    std::uint64_t limit = kRenewedMax;
};

struct SetQuota {
    std::string_view prefix;
    std::uint64_t keys_max = 0, bytes_max = 0;  // 0: no limit; both: the quota is removed
};
struct ListQuotas {};
struct Configure {
    std::string_view name;               // of a Tunable
    std::optional<std::uint64_t> value;  // within its range; nullopt: the nodes' options count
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
struct OpenSession {
    std::uint64_t ttl_ms = 0;  // of a lease with the session's id, and its end; 0: it has none
};
struct Demote {
    NodeId node;
    bool learner = false;    // it stays a learner
    std::uint64_t disk = 0;  // the data directory that it will return with; 0: any
};
struct Backup {
    std::uint64_t backup = 0;  // 0: begin one, of what this node has applied
    std::uint64_t offset = 0;
    bool local = false;  // see ReadBackup
};

// A condition on a key, on all keys with a prefix, or on a lease; exactly one test is set.
struct TxnCondition {
    std::string_view key;  // or the prefix
    std::optional<std::string_view> value;
    std::optional<std::uint64_t> revision;  // of its last write; 0: it is absent
    std::optional<bool> present;
    std::optional<std::uint64_t> unchanged_since = {};  // prefix: no key was set or deleted later
    std::optional<std::uint64_t> count = {};            // prefix: there are this many keys
    std::optional<std::uint64_t> lease = {};            // is alive
    bool on_prefix() const { return unchanged_since || count; }
    bool on_key() const { return !on_prefix() && !lease; }
    bool operator==(const TxnCondition&) const = default;
};
// Their conditions and consistency are ignored.
using TxnStep = std::variant<Set, Delete, Get, Scan, DeleteRange, Count, Increment, Append>;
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
    bool plain = true;             // a cluster before kKnowsLeases can carry it out
    bool uses_ttl_fields = false;  // a step has keep_ttl or with_ttl, which need kKnowsBounds
};
// Conditions and steps of one transaction; and of a plain one.
inline constexpr std::size_t kTxnPartsMax = 1'024;
inline constexpr std::size_t kPlainTxnPartsMax = 128;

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
    WatchOnly only = WatchOnly::all;
    bool previous = false;  // events tell what the key held before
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
    bool skip_only = false;  // the incarnation continues, with revisions above `above`
};

struct Keys {};
// A valid change of the keyring, which read_change() takes apart.
struct ChangeKey {
    std::string_view map;  // the request
};
struct Audit {
    LogIndex from;
    std::string_view key, by;                  // empty: any
    std::optional<std::uint64_t> offset = {};  // the number of records of `from` to skip
};

using Operation =
    std::variant<Set, Get, Delete, NoOp, Scan, Status, Heartbeat, Log, Elect, Members, Snapshot,
                 Add, Remove, Promote, OpenSession, Txn, Watch, Cancel, Demote, Backup, KeepAlive,
                 Incarnate, Update, Keys, ChangeKey, Audit, DeleteRange, Count, History, Increment,
                 Append, GrantLease, Renew, Revoke, ListLeases, SetQuota, ListQuotas, Configure>;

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
    audit,
    erase_range,
    count,
    history,
    increment,
    append,
    lease,
    renew,
    revoke,
    leases,
    quota,
    quotas,
    config
};
// As on the wire, in the order of Op; only a DELETE of a range has a name of its own here.
inline constexpr std::string_view kOpNames[] = {
    "SET",       "GET",       "DELETE",  "NO-OP",      "SCAN",   "STATUS",       "HEARTBEAT",
    "LOG",       "ELECT",     "MEMBERS", "SNAPSHOT",   "ADD",    "REMOVE",       "PROMOTE",
    "SESSION",   "TXN",       "WATCH",   "CANCEL",     "DEMOTE", "BACKUP",       "KEEPALIVE",
    "INCARNATE", "UPDATE",    "KEYS",    "CHANGE-KEY", "AUDIT",  "DELETE-RANGE", "COUNT",
    "HISTORY",   "INCREMENT", "APPEND",  "LEASE",      "RENEW",  "REVOKE",       "LEASES",
    "QUOTA",     "QUOTAS",    "CONFIG"};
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
    lease_expired,
    quota_exceeded,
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
    Incident::Reason reason = {};   // for the node's journal; not sent to the client
};

// ---- words

// The operation on one line, values as their size: "Set colour (3 B)".
std::string to_text(const Operation& operation);
// `text` in printable ASCII, at most `length_max` of its bytes: other bytes become \xNN.
std::string printable(std::string_view text, std::size_t length_max = 64);

}  // namespace raftbus::client
