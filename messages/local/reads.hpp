// SPDX-License-Identifier: MPL-2.0
// reads: what the gateway of one node asks its state machine, and the answers.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "base/bytes.hpp"
#include "base/fields.hpp"
#include "base/types.hpp"
#include "messages/protocol/choices.hpp"

namespace raftbus {

// When a key was created, and how often it has been set since. Both numbers are 0 if the key's last
// write created it, or if that write was not counted because the setting key-versions was off.
struct KeyOrigin {
    std::uint64_t created = 0, version = 0;
    explicit operator bool() const { return version != 0; }
    // Returns the numbers that clients see, for a key whose last write has that revision.
    KeyOrigin resolved(std::uint64_t revision) const {
        return *this ? *this : KeyOrigin{revision, 1};
    }
    // Returns the origin of the key after one more write.
    KeyOrigin next(std::uint64_t revision) const {
        const KeyOrigin now = resolved(revision);
        return {now.created, now.version + 1};
    }
    RAFTBUS_FIELDS(KeyOrigin, created, version);
};

struct Item {
    SharedBytes key;
    SharedBytes value;
    std::uint64_t revision = 0;
    KeyOrigin origin = {};
    std::uint64_t lease = 0;        // 0: none
    std::uint64_t value_bytes = 0;  // The size of the omitted value, if a scan has `with_size`.
    std::size_t fields_in_use() const {
        if (value_bytes > 0) return 6;
        return origin == KeyOrigin() && lease == 0 ? 3 : 5;
    }
    RAFTBUS_FIELDS(Item, key, value, revision, origin, lease, value_bytes);
};

// A query with `with_version` also reads the origins and leases of its keys. Its answer repeats the
// flag. A query with `pin` keeps its revision in the history, and may read below the compaction
// floor.
struct GetQuery {
    SharedBytes key;
    LogIndex as_of = {};  // 0: what is applied
    bool with_version = false;
    bool pin = false;
    std::size_t fields_in_use() const { return as_of || with_version || pin ? 4 : 1; }
    RAFTBUS_FIELDS(GetQuery, key, as_of, with_version, pin);
};
struct ScanQuery {
    SharedBytes start;               // inclusive
    std::optional<SharedBytes> end;  // exclusive; nullopt: to the last key
    std::uint64_t limit = 0;         // items
    std::uint64_t bytes_max = 0;     // of keys and values; at least one item is returned
    bool keys_only = false;
    bool count_values = false;  // with keys_only: values count against bytes_max all the same
    bool reverse = false;       // from the end of the range
    bool with_version = false;
    bool with_size = false;  // It is set only together with keys_only and with_version.
    bool with_crc = false;   // Likewise. The value of each item is an encoded ValueChecksum.
    RAFTBUS_FIELDS(ScanQuery, start, end, limit, bytes_max, keys_only, count_values, reverse,
                   with_version, with_size, with_crc);
};
// The order of a sorted scan, and the keys that come first among those that it has passed.
struct SortedKeys {
    // These limits bound what the scan carries from one turn to the next.
    static constexpr std::uint64_t kKeysMax = 1'000, kKeyBytesMax = 128 << 10;
    SortBy by = SortBy::revision;
    bool descending = false;
    std::vector<Item> first = {};  // They are in order, and have no values.
    bool cut = false;              // The last item is the first one that exceeds a limit.
    RAFTBUS_FIELDS(SortedKeys, by, descending, first, cut);
};
// A scan that may pass many keys which it does not return. It reads one revision, however many
// turns it takes.
struct RangeQuery {
    ScanQuery scan;
    LogIndex as_of;                                             // 0: what is applied
    std::uint64_t min_revision = 0, max_revision = UINT64_MAX;  // of the keys, inclusive
    // Set: the keys are only counted, and this many were before `scan`.
    std::optional<std::uint64_t> counted = {};
    // It is set only together with `counted`. The answer then lists these keys.
    std::optional<SortedKeys> sorted = {};
    bool pin = false;
    // The read has not proved long yet. It returns Unfinished after a short part without an item.
    bool on_trial = false;
    RAFTBUS_FIELDS(RangeQuery, scan, as_of, min_revision, max_revision, counted, sorted, pin,
                   on_trial);
};
// The changes of one key, the newest first.
struct HistoryQuery {
    SharedBytes key;
    std::uint64_t limit = 0;      // changes
    std::uint64_t bytes_max = 0;  // of values; at least one change is returned
    LogIndex as_of;               // later changes are left out; 0: none is
    // If set, this many of the newest changes are left out, and a page may end inside a revision.
    std::optional<std::uint64_t> offset = {};
    RAFTBUS_FIELDS(HistoryQuery, key, limit, bytes_max, as_of, offset);
};
// Which request is answered with leases.
enum class LeaseForm : std::uint8_t { list, renewed_one, renewed_many };
struct LeaseQuery {
    LeaseForm form = LeaseForm::list;
    std::vector<std::uint64_t> leases;  // empty: `limit` of all, with ids above `after`
    std::uint32_t owner = 0;            // those of other names count as gone; 0: none does
    std::uint64_t after = 0, limit = 0;
    bool all_ids = false;  // The list includes the ids from 2^53 on.
    // If it is set, the answer lists the keys of the one lease that are in this range.
    std::optional<ScanQuery> keys = {};
    // The place in the keyring of the user with a password who asks, or 0. Such a user needs
    // permissions for the keys of the leases that it lists or renews.
    std::uint32_t account = 0;
    bool with_version = false;  // The client's reply has the applied index.
    RAFTBUS_FIELDS(LeaseQuery, form, leases, owner, after, limit, all_ids, keys, account,
                   with_version);
};
struct QuotaQuery {
    RAFTBUS_FIELDS(QuotaQuery);
};
// Reads a key together with its TTL. It is separate from GetQuery to keep plain reads small.
struct TtlQuery {
    SharedBytes key;
    RAFTBUS_FIELDS(TtlQuery, key);
};
// A question to the user's machine.
struct MachineQuery {
    SharedBytes question;
    // The gateway waits this long for the leader's confirmation; 0: until the request's deadline.
    Duration confirm_within{};
    RAFTBUS_FIELDS(MachineQuery, question, confirm_within);
};
// Reads single keys at one revision. The answer is a ScanAnswer with an item for each of the first
// keys, in their order. The item of an absent key has revision 0.
struct KeysQuery {
    std::vector<SharedBytes> keys;  // It is not empty.
    std::uint64_t bytes_max = 0;    // The item that reaches this total size is the last one.
    LogIndex as_of = {};            // 0: what is applied
    bool with_version = false;
    bool pin = false;
    RAFTBUS_FIELDS(KeysQuery, keys, bytes_max, as_of, with_version, pin);
};
using Query = std::variant<GetQuery, ScanQuery, RangeQuery, HistoryQuery, LeaseQuery, QuotaQuery,
                           TtlQuery, MachineQuery, KeysQuery>;

struct GetAnswer {
    std::optional<Item> item;  // its key is left empty; nullopt: not found
    LogIndex as_of = {};       // 0: what is applied
    bool with_version = false;
    std::size_t fields_in_use() const { return as_of || with_version ? 3 : 1; }
    RAFTBUS_FIELDS(GetAnswer, item, as_of, with_version);
};
struct KeyTtl {
    std::uint64_t ttl_ms = 0;  // until the key or its lease expires; 0: the key does not expire
    std::uint64_t lease = 0;   // 0: none
    RAFTBUS_FIELDS(KeyTtl, ttl_ms, lease);
};
struct TtlAnswer {
    GetAnswer get;
    KeyTtl ttl;
    RAFTBUS_FIELDS(TtlAnswer, get, ttl);
};
struct ScanAnswer {
    std::vector<Item> items;
    bool more = false;
    // Of keys and values, as the query counts them.
    std::uint64_t bytes_read = 0;
    LogIndex as_of = {};  // 0: what is applied
    bool with_version = false;
    RAFTBUS_FIELDS(ScanAnswer, items, more, bytes_read, as_of, with_version);
};
// A long ScanAnswer, whose items are already encoded as the client receives them. They pass the bus
// as one frame, instead of being encoded and decoded one by one.
struct PackedScan {
    SharedBytes items;  // A msgpack array.
    bool more = false;
    LogIndex as_of = {};  // 0: what is applied
    bool with_version = false;
    RAFTBUS_FIELDS(PackedScan, items, more, as_of, with_version);
};
struct CountAnswer {
    std::uint64_t count = 0;
    LogIndex as_of;
    bool with_version = false;
    RAFTBUS_FIELDS(CountAnswer, count, as_of, with_version);
};

// What happened to a key.
enum class KeyEvent : std::uint8_t { set, erase, expire };
struct KeyVersion {
    KeyEvent event = KeyEvent::set;
    SharedBytes value;  // of a set
    std::uint64_t revision = 0;
    // The overwritten or deleted value had this remaining time and this lease. Zero means none.
    std::uint64_t prev_ttl_ms = 0, prev_lease = 0;
    RAFTBUS_FIELDS(KeyVersion, event, value, revision, prev_ttl_ms, prev_lease);
};
struct HistoryAnswer {
    SharedBytes key;
    std::vector<KeyVersion> versions;
    LogIndex first;  // the key is known as of this revision, and with all changes since
    bool more = false;
    RAFTBUS_FIELDS(HistoryAnswer, key, versions, first, more);
};
// The key's changes in this one revision hold more bytes than a page may.
struct RevisionTooLarge {
    std::uint64_t revision = 0, limit = 0;
    RAFTBUS_FIELDS(RevisionTooLarge, revision, limit);
};
// The revision that was asked for is not from `first` to `newest`.
struct OutOfReach {
    LogIndex asked, first, newest;
    bool history = false;  // this node keeps one
    RAFTBUS_FIELDS(OutOfReach, asked, first, newest, history);
};

struct LeaseInfo {
    std::uint64_t lease = 0;
    std::uint64_t ttl_ms = 0;  // 0: it is gone
    std::uint64_t left_ms = 0, keys = 0;
    std::string owner = {};  // the user who asked for it; empty: none
    RAFTBUS_FIELDS(LeaseInfo, lease, ttl_ms, left_ms, keys, owner);
};
struct LeaseAnswer {
    LeaseForm form = LeaseForm::list;
    std::vector<LeaseInfo> leases;
    bool more = false;
    std::optional<std::vector<SharedBytes>> keys = {};  // If it is set, `more` is about these keys.
    bool denied = false;  // The user lacks a permission, so the other fields must not be sent.
    bool with_version = false;  // It repeats the query's field.
    RAFTBUS_FIELDS(LeaseAnswer, form, leases, more, keys, denied, with_version);
};
// How much there may be under a prefix, and how much is. Bytes are those of keys and values.
struct Quota {
    SharedBytes prefix;
    std::uint64_t keys_max = 0, bytes_max = 0;  // 0: no limit
    std::uint64_t keys = 0, bytes = 0;
    bool backend = false;  // etcd's --quota-backend-bytes has set this quota.
    RAFTBUS_FIELDS(Quota, prefix, keys_max, bytes_max, keys, bytes, backend);
};
struct QuotaAnswer {
    std::vector<Quota> quotas;
    RAFTBUS_FIELDS(QuotaAnswer, quotas);
};

struct MachineAnswer {
    SharedBytes value = {};
    bool rejected = false;
    bool threw = false;  // `value` is the message of the exception.
    // Unless these numbers are 0, the reply has exceeded the limit and was dropped.
    std::uint64_t bytes = 0, bytes_max = 0;
    RAFTBUS_FIELDS(MachineAnswer, value, rejected, threw, bytes, bytes_max);
};
// The state is damaged, there or elsewhere, so it answers nothing.
struct NoAnswer {
    std::string what = {};  // is damaged; empty: this node's log says it
    RAFTBUS_FIELDS(NoAnswer, what);
};
// The answer waits for the disk. Such queries form a group under the same number, in their order,
// and one more StateRead answers that group.
struct LaterAnswer {
    RAFTBUS_FIELDS(LaterAnswer);
};
// Too many reads wait for the disk: ask for this one again, apart from those that need no disk.
struct AskAgain {
    RAFTBUS_FIELDS(AskAgain);
};
// The query has had its turn and is not done. If its client still waits, ask `rest`.
struct Unfinished {
    RangeQuery rest;
    RAFTBUS_FIELDS(Unfinished, rest);
};
using Answer = std::variant<GetAnswer, ScanAnswer, NoAnswer, LaterAnswer, AskAgain, CountAnswer,
                            HistoryAnswer, OutOfReach, LeaseAnswer, QuotaAnswer, RevisionTooLarge,
                            Unfinished, TtlAnswer, MachineAnswer, PackedScan>;

// gateway -> state machine: Reads keys once a given entry is applied.
struct ReadState {
    ReadNumber read;             // The gateway's number for this group of reads.
    LogIndex at;                 // The index that must be applied first.
    std::vector<Query> queries;  // The reads, such as GET and SCAN.
    // The answer that exceeds this total size is the last one.
    std::uint64_t bytes_max = UINT64_MAX;
    RAFTBUS_FIELDS(ReadState, read, at, queries, bytes_max);
};
// gateway -> state machine: Cancels reads for which no client waits. The group is still answered
// once, but possibly with AskAgain.
struct DropRead {
    ReadNumber read;  // The gateway's number for this group of reads.
    RAFTBUS_FIELDS(DropRead, read);
};
// state machine -> gateway: Returns the results of a ReadState.
struct StateRead {
    ReadNumber read;   // The gateway's number for this group of reads.
    LogIndex applied;  // The last entry that was applied before the read.
    // The answers to the first queries, in order. There is at least one.
    std::vector<Answer> answers;
    StoreRevision last_change = {};  // The last entry that changed a key, or 0 if not tracked.
    RAFTBUS_FIELDS(StateRead, read, applied, answers, last_change);
};

}  // namespace raftbus
