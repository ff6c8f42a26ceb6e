// SPDX-License-Identifier: MPL-2.0
// operations: what clients ask of a node, as plain structs, and the table of these operations.
//
// Senders encode the structs (request_encoding.hpp), and a node decodes them (codec.hpp). They only
// point to their keys and values. Must not know: msgpack, the messages inside a node.
#pragma once

#include <array>
#include <cstdint>
#include <memory>
#include <optional>
#include <string_view>
#include <variant>
#include <vector>

#include "base/types.hpp"
#include "messages/auth/roles.hpp"
#include "messages/protocol/choices.hpp"
#include "messages/protocol/flag_quota.hpp"
#include "messages/settings.hpp"

namespace raftbus::client {

// A field that lists keys or prefixes may have this many.
inline constexpr std::size_t kListItemsMax = 256;

// This is the default of a field that has none: code that omits such a field does not compile.
template <class T>
[[gnu::error("an operation lacks a required field")]] T required_field();

// A write happens only if every condition that is set holds for the key.
struct Condition {
    std::optional<std::uint64_t> if_revision;  // of its last write; 0: only if the key is absent
    std::optional<std::string_view> if_value;
    bool operator==(const Condition&) const = default;
};

// ---- operations
//
// With `with_version`, every key in a reply also has its create revision, version and lease.

struct Prefix {
    std::string_view prefix;  // empty: every key
};
struct Range {
    std::string_view start;               // inclusive
    std::optional<std::string_view> end;  // exclusive; nullopt: up to the last key
};
using KeySpan = std::variant<Prefix, Range>;

// One key, or a set of adjacent keys. It points into the request.
struct KeyUse {
    enum class Extent : std::uint8_t { key, prefix, range };
    Extent extent = Extent::key;
    std::string_view key;                      // The key, the prefix, or the start of the range.
    std::optional<std::string_view> end = {};  // A range without an end includes the last key.
    bool writes = false;
    bool returns_previous = false;  // The write also reads the key.

    bool same_keys_as(const KeyUse& other) const {
        return extent == other.extent && key == other.key && end == other.end;
    }
};

struct Set {
    std::string_view key = required_field<std::string_view>();
    std::string_view value = required_field<std::string_view>();
    Condition condition;
    std::optional<std::uint64_t> ttl_ms;  // the key expires after this time; from 1, below 2^53
    std::uint64_t lease = 0;              // the key goes with it; 0: none
    bool previous = false;                // the reply tells what the key held
    bool sequence = false;                // the revision is appended to the key
    bool keep_ttl = false;                // the key keeps its expiry time or its lease
    bool keep_value = false;              // The key must exist, and keeps its value.
    bool existing = false;                // The key must exist.
    bool with_version = false;
    bool plain() const {
        return !lease && !previous && !sequence && !keep_ttl && !keep_value && !existing;
    }
    // Returns true if the request is small, and only gives an unchanged key a new time to live.
    bool renews_lock() const {
        constexpr std::size_t kBytesMax = 4 << 10;
        return ttl_ms && condition.if_value == value && key.size() + value.size() <= kBytesMax &&
               plain();
    }
};
inline constexpr std::size_t kSequenceDigits = 16;
struct Get {
    std::string_view key = required_field<std::string_view>();
    Consistency consistency = Consistency::linearizable;
    LogIndex as_of = {};    // 0: the newest revision
    bool with_ttl = false;  // the reply also has the key's remaining time and its lease
    bool with_version = false;
    bool pin = false;  // The read keeps its revision readable, even across a compaction.
    // If it is not empty, the request has this valid list of keys, which read_keys() takes apart.
    // `key` is then the first of them.
    std::string_view list = {};
};
struct Delete {
    std::string_view key = required_field<std::string_view>();
    Condition condition;
    bool previous = false;
    bool with_version = false;
};
struct DeleteRange {
    KeySpan keys = required_field<KeySpan>();
    std::uint64_t limit = 0;  // keys; 0: all
};
struct NoOp {};
struct Increment {
    std::string_view key = required_field<std::string_view>();
    std::int64_t by = 1;
    Condition condition;
};
struct Append {
    std::string_view key = required_field<std::string_view>();
    std::string_view value = required_field<std::string_view>();
    Condition condition;
};

struct Scan {
    KeySpan keys = required_field<KeySpan>();
    std::uint64_t limit = 1000;  // items, from 1
    bool keys_only = false;
    Consistency consistency = Consistency::linearizable;
    bool reverse = false;
    LogIndex as_of = {};
    std::uint64_t min_revision = 0, max_revision = UINT64_MAX;  // of the keys, inclusive
    bool with_version = false;
    bool whole = false;  // In a transaction: all keys are returned, or the transaction is refused.
    std::optional<SortBy> sort = {};  // Without it, the keys are in byte order.
    bool pin = false;                 // As in Get.
    bool up_to_limit = false;         // `whole` applies only to the first `limit` keys.
    bool with_size = false;           // The items have the sizes of their omitted values.
    bool with_crc = false;            // Each value is replaced by its size and its checksum.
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
    std::uint64_t ttl_ms = required_field<std::uint64_t>();
    // A restore chooses the id, the remaining time and the owner's place in the keyring.
    std::uint64_t lease = 0, left_ms = 0, owner = 0;
    std::uint64_t chosen = 0;  // The id that the client has chosen for a new lease; 0: none.
};
// A valid renewal, whose leases read_renewal() lists.
struct Renew {
    std::string_view map;       // the request
    bool many = false;          // it has a list
    std::uint32_t count = 0;    // of its leases
    bool with_version = false;  // The reply to a list has `applied`.
};
inline constexpr std::size_t kRenewedMax = 100'000;  // leases in that list
struct Revoke {
    std::uint64_t lease = required_field<std::uint64_t>();
};
struct ListLeases {
    std::uint64_t lease = 0;  // only this one; 0: all
    std::uint64_t after = 0;
    std::uint64_t limit = kRenewedMax;
    bool all_ids = false;              // The list includes the ids from 2^53 on.
    std::optional<KeySpan> span = {};  // The reply lists the lease's keys in this span.
    Consistency consistency = Consistency::linearizable;
    bool with_version = false;  // The reply has `applied`.
};
// Raises the compaction floor, below which revisions can be neither read nor watched.
struct Compact {
    std::uint64_t revision = required_field<std::uint64_t>();
};

struct SetQuota {
    std::string_view prefix;
    std::uint64_t keys_max = 0, bytes_max = 0;  // 0: no limit; both: the quota is removed
    QuotaAction action = QuotaAction::set;
    NodeId node = {};  // The member for which a resulting alarm is listed.
};
struct ListQuotas {};
struct Configure {
    std::string_view name = required_field<std::string_view>();  // of a Tunable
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
    bool new_term = false;       // A node that leads already campaigns for the next term.
};
struct Members {};
struct Snapshot {};
struct Add {
    NodeId node = required_field<NodeId>();
    std::string_view peer = required_field<std::string_view>();  // ZeroMQ endpoint
    std::string_view client;                                     // ZeroMQ endpoint
    bool learner = false;                                        // it stays a learner
    std::string_view peer_urls = {};  // With these URLs, `client` may be empty.
};
struct Remove {
    NodeId node = required_field<NodeId>();
};
struct Promote {
    NodeId node = required_field<NodeId>();
};
struct OpenSession {
    std::uint64_t ttl_ms = 0;  // of a lease with the session's id, and its end; 0: it has none
};
struct Demote {
    NodeId node = required_field<NodeId>();
    bool learner = false;    // it stays a learner
    std::uint64_t disk = 0;  // the data directory that it will return with; 0: any
};
struct Backup {
    std::uint64_t backup = 0;  // 0: begin one, of what this node has applied
    std::uint64_t offset = 0;
    bool local = false;     // see ReadBackup
    bool schedule = false;  // The node writes its next scheduled backup now, and sends no piece.
    // The request is for the records of a frozen view if one of these two fields is set.
    std::optional<std::string_view> view_prefix = {};  // Begins a view of these keys.
    std::uint64_t view = 0;                            // Continues this view.
    bool by_revision = false, with_ttl = false;        // See ViewSelection.
    bool keys_only = false;
    bool close = false;  // The node discards the view, and sends no piece.
    bool of_view() const { return view_prefix || view != 0; }
};

// Compares a property of one key, or of every key in a range, with an operand. If there is no key,
// the numbers are 0 and a comparison of the value fails. The log stores the enumerators' numbers.
struct Comparison {
    enum class Target : std::uint8_t { version, created, revision, value, lease };
    enum class Relation : std::uint8_t { equal, greater, less, not_equal };
    static constexpr std::array<std::string_view, 5> kTargetNames = {"version", "created",
                                                                     "revision", "value", "lease"};
    static constexpr std::array<std::string_view, 4> kRelationNames = {"=", ">", "<", "!="};
    Target target = Target::version;
    Relation relation = Relation::equal;
    std::int64_t number = 0;                   // The operand, unless the target is the value.
    std::string_view bytes = {};               // The operand for the value.
    bool range = false;                        // The condition's key is the start of a range,
    std::optional<std::string_view> end = {};  // and this is its end; nullopt: the last key.
    bool operator==(const Comparison&) const = default;
};
// A condition on a key, on a range, on all keys with a prefix, or on a lease; exactly one test is
// set.
struct TxnCondition {
    std::string_view key;  // or the prefix
    std::optional<std::string_view> value;
    std::optional<std::uint64_t> revision;  // of its last write; 0: it is absent
    std::optional<bool> present;
    std::optional<std::uint64_t> unchanged_since = {};  // prefix: no key was set or deleted later
    std::optional<std::uint64_t> count = {};            // prefix: there are this many keys
    std::optional<std::uint64_t> lease = {};            // is alive
    std::optional<Comparison> comparison = {};
    std::uint32_t group = 0;  // The Nested::group of the condition's transaction; 0: the outermost.
    bool on_prefix() const { return unchanged_since || count; }
    bool on_range() const { return comparison && comparison->range; }
    bool on_key() const { return !on_prefix() && !on_range() && !lease; }
    bool extended() const { return comparison || group != 0; }
    bool operator==(const TxnCondition&) const = default;
};
// A transaction inside another one. The steps of both its branches follow it in the same list, and
// its conditions are among those of the outermost transaction.
struct Nested {
    std::uint32_t group = 0;  // Nested transactions are numbered from 1.
    std::uint32_t then = 0,
                  otherwise = 0;  // These numbers include the steps that are nested deeper.
    bool operator==(const Nested&) const = default;
};
// Clients decode replies to a limited depth, and each level adds two to the depth of the reply.
inline constexpr std::size_t kTxnNestingMax = 16;
// The operations that a transaction may contain. Their conditions and consistency are ignored.
using TxnStep = std::variant<Set, Delete, Get, Scan, DeleteRange, Count, Increment, Append, Nested>;
// If all conditions hold the steps of `then` are carried out, or else those of `otherwise`.
struct TxnParts {
    std::vector<TxnCondition> conditions;
    std::vector<TxnStep> then;
    std::vector<TxnStep> otherwise;
    std::size_t depth = 0;  // The levels of nested transactions.
};
// A valid transaction. Its parts are on the heap, because they would make every request larger.
struct Txn {
    std::shared_ptr<const TxnParts> parts;
};
// Conditions and steps of one transaction, unless the setting txn-parts-max admits more.
inline constexpr std::size_t kTxnPartsMax = find_tunable("txn-parts-max")->least;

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
    // If `range` is set, the watch is on the keys from `key` to before `end`, or to the last key.
    bool range = false;
    std::optional<std::string_view> end = {};
    bool with_version = false;
};
struct Cancel {};
// A sign of life for all watches of the client's route.
struct KeepAlive {
    bool with_progress = false;  // The reply follows the events, and has the revision they reach.
};
// The node has other addresses or labels from now on. An empty field is unchanged, and not all are
// empty.
struct Update {
    NodeId node = required_field<NodeId>();
    std::string_view peer;
    std::string_view client;
    std::string_view name = {}, peer_urls = {}, client_urls = {};
    bool has_labels() const { return !name.empty() || !peer_urls.empty() || !client_urls.empty(); }
};
// Begins another incarnation, whose revisions are above all of this one and above `above`.
struct Incarnate {
    LogIndex above;
    bool skip_only = false;  // the incarnation continues, with revisions above `above`
    WallTime epoch = {};     // the cluster's new epoch; 0 keeps the present one
    // The IDs of clusters, separated by commas. The request then only makes them predecessors.
    std::string_view succeeds = {};
};

struct Keys {
    std::string_view
        name;  // The reply has only the account of this name; empty: it has everything.
};
// A valid change of the keyring, which read_change() takes apart.
struct ChangeKey {
    std::string_view map;  // the request
    bool of_account = false;
    bool redeems = false;     // The sender is an invitation, and not an admin.
    std::uint32_t since = 0;  // The cluster version that the change needs.
};
struct Audit {
    LogIndex from;
    std::string_view key, by;                  // empty: any
    std::optional<std::uint64_t> offset = {};  // the number of records of `from` to skip
    bool refused = false;                      // only the writes that were refused
};

// ---- the user's machine

// Permissions, traces and load statistics treat the machine like this key.
inline constexpr std::string_view kMachineKey = "machine";

struct ApplyToMachine {
    static constexpr std::string_view key = kMachineKey;
    std::string_view value = required_field<std::string_view>();  // The command.
};
struct QueryMachine {
    static constexpr std::string_view key = kMachineKey;
    std::string_view value = required_field<std::string_view>();  // The question.
    Consistency consistency = Consistency::linearizable;
    // The time for the leader's confirmation, after which the node refuses the query; 0: no limit.
    std::uint64_t confirm_ms = 0;
};
// One piece of a restore (storage/machine/machine_records.hpp).
struct LoadMachine {
    static constexpr std::string_view key = kMachineKey;
    std::string_view value = required_field<std::string_view>();
    std::uint64_t offset = 0;
    std::optional<std::uint64_t> image_bytes;  // It is set in the last piece.
    std::uint64_t time_us = 0;         // In the last piece: the machine's time at the backup, or 0.
    std::string_view image_info = {};  // In the last piece: the image's record, if it has one.
};

// ---- the table of operations

// Selects the part of the gateway that executes an operation.
enum class OpKind : std::uint8_t {
    write,        // takes one index of the log; a session deduplicates it
    sessionless,  // takes one index of the log, but cannot belong to a session
    query,        // is answered by the state machine, and changes nothing
    membership,   // changes the cluster's configuration
    local,        // is answered from what this node knows, without the leader
    heartbeat,
    renewal,
    watch,
    election,
    snapshot,
    backup,
};

// Determines whether a client may repeat a request whose outcome is unknown.
enum class Retry : std::uint8_t {
    in_session,  // only with the same session and sequence number
    read,        // always
    idempotent,  // always, but the request changes the cluster and may take long
    once,        // never
};

enum OpFlag : unsigned {
    kAllKeys = 1,   // it reveals any key, so the user needs permission to read all keys
    kLong = 2,      // its reply may be long, and cannot be postponed like that of a query
    kState = 4,     // it needs this node's state, although it is neither a write nor a query
    kInternal = 8,  // its name is for metrics and logs; clients send another operation's name
    kMachine = 16,  // it uses the user's machine, which a mere prefix of its key does not permit
};

struct OpInfo {
    std::string_view name;  // the value of the field `op`
    OpKind kind;
    auth::Role role;            // the lowest role that may send it; gate.cpp checks its keys
    auth::Certainty certainty;  // how current the keyring must be for that check
    Retry retry;
    std::uint32_t since = 0;  // an older cluster version refuses it; 0: no supported version does
    unsigned flags = 0;       // a set of OpFlag
    constexpr bool has(OpFlag flag) const { return (flags & flag) != 0; }
};

template <class T>
struct Row {
    OpInfo info;
};
template <class... T>
struct OpTable {
    using Variant = std::variant<T...>;
    constexpr explicit OpTable(Row<T>... all) : rows{all.info...} {}
    template <class Wanted>
    static constexpr std::size_t position_of() {
        static_assert((std::is_same_v<T, Wanted> + ...) == 1, "an operation needs exactly one row");
        std::size_t position = 0;
        (void)((!std::is_same_v<T, Wanted> && ++position) && ...);
        return position;
    }
    OpInfo rows[sizeof...(T)];
};

// Add new rows at the end: recordings store the position of a row.
inline constexpr OpTable kOperations = [] {
    using enum OpKind;
    using enum Retry;
    using enum auth::Role;
    using enum auth::Certainty;
    return OpTable{
        Row<Set>{{"SET", write, app, at_apply, in_session}},
        Row<Get>{{"GET", query, watcher, at_apply, read}},
        Row<Delete>{{"DELETE", write, app, at_apply, in_session}},
        Row<NoOp>{{"NO-OP", write, app, at_apply, in_session}},
        Row<Scan>{{"SCAN", query, watcher, at_apply, read}},
        Row<Status>{{"STATUS", local, watcher, none, read}},
        Row<Heartbeat>{{"HEARTBEAT", heartbeat, watcher, none, read}},
        Row<Log>{{"LOG", local, operator_, confirmed, read, 0, kAllKeys | kLong}},
        Row<Elect>{{"ELECT", election, operator_, confirmed, once}},
        Row<Members>{{"MEMBERS", local, watcher, none, read}},
        Row<Snapshot>{{"SNAPSHOT", snapshot, operator_, none, idempotent}},
        Row<Add>{{"ADD", membership, operator_, confirmed, idempotent}},
        Row<Remove>{{"REMOVE", membership, operator_, confirmed, idempotent}},
        Row<Promote>{{"PROMOTE", membership, operator_, confirmed, idempotent}},
        Row<OpenSession>{{"SESSION", sessionless, app, at_apply, idempotent}},
        Row<Txn>{{"TXN", write, app, at_apply, in_session, 0, kLong}},
        Row<Watch>{{"WATCH", watch, watcher, recent, once, 0, kState}},
        Row<Cancel>{{"CANCEL", local, watcher, none, once}},
        Row<Demote>{{"DEMOTE", membership, operator_, confirmed, idempotent}},
        Row<Backup>{{"BACKUP", backup, operator_, recent, once, 0, kAllKeys | kLong | kState}},
        Row<KeepAlive>{{"KEEPALIVE", local, watcher, none, once}},
        Row<Incarnate>{{"INCARNATE", membership, admin, confirmed, once}},
        Row<Update>{{"UPDATE", membership, operator_, confirmed, idempotent}},
        Row<Keys>{{"KEYS", local, admin, confirmed, read, 0, kLong}},
        Row<ChangeKey>{{"CHANGE-KEY", sessionless, admin, at_apply, once}},
        Row<Audit>{{"AUDIT", local, operator_, confirmed, read, 0, kAllKeys | kLong | kState}},
        Row<DeleteRange>{{"DELETE-RANGE", write, app, at_apply, in_session, 0, kInternal}},
        Row<Count>{{"COUNT", query, watcher, at_apply, read}},
        Row<History>{{"HISTORY", query, watcher, at_apply, read}},
        Row<Increment>{{"INCREMENT", write, app, at_apply, in_session}},
        Row<Append>{{"APPEND", write, app, at_apply, in_session}},
        Row<GrantLease>{{"LEASE", write, app, at_apply, in_session}},
        Row<Renew>{{"RENEW", renewal, app, at_apply, read, 0, kLong | kState}},
        Row<Revoke>{{"REVOKE", write, app, at_apply, in_session}},
        Row<ListLeases>{{"LEASES", query, app, at_apply, read}},
        Row<SetQuota>{{"QUOTA", write, operator_, at_apply, in_session, 0, kAllKeys}},
        Row<ListQuotas>{{"QUOTAS", query, operator_, at_apply, read, 0, kAllKeys}},
        Row<Configure>{{"CONFIG", write, operator_, at_apply, in_session}},
        Row<Compact>{{"COMPACT", write, operator_, at_apply, in_session}},
        Row<ApplyToMachine>{{"APPLY", write, app, at_apply, in_session, 0, kLong | kMachine}},
        Row<QueryMachine>{{"QUERY", query, watcher, at_apply, read, 0, kMachine}},
        Row<LoadMachine>{{"LOAD", write, operator_, at_apply, in_session, 0, kMachine}},
    };
}();
using Operation = decltype(kOperations)::Variant;

// The position of an operation in the table, and in Operation.
enum class Op : std::uint8_t {};
template <class T>
inline constexpr Op kOp = static_cast<Op>(kOperations.position_of<T>());
inline Op op_of(const Operation& operation) {
    return static_cast<Op>(operation.index());
}
constexpr const OpInfo& info_of(Op op) {
    return kOperations.rows[static_cast<std::size_t>(op)];
}
template <class T>
inline constexpr OpInfo kInfo = info_of(kOp<T>);
template <>
inline constexpr OpInfo kInfo<Nested> = kInfo<Txn>;

}  // namespace raftbus::client
