// SPDX-License-Identifier: MPL-2.0
// txn: transactions, as in Txn().when(When::value("a", "1")).then(Op::set("a", "2")).
//
// Owns: their form in a request; all arguments are copied. Must not know: how they are sent.
#pragma once

#include <optional>
#include <string_view>
#include <variant>

#include "raftbus/data.hpp"
#include "raftbus/key_range.hpp"
#include "raftbus/outcome.hpp"

namespace raftbus {
inline namespace v1 {

// A condition of a transaction.
struct When {
    // The key exists with this value.
    RAFTBUS_EXPORT static When value(std::string_view key, std::string_view value);
    // The key was last written at this revision; 0: it is absent.
    RAFTBUS_EXPORT static When revision(std::string_view key, Revision revision);
    // The key exists, or does not.
    RAFTBUS_EXPORT static When present(std::string_view key, bool present = true);
    // No key with this prefix was set or deleted after the revision `since`.
    RAFTBUS_EXPORT static When unchanged(std::string_view prefix, Revision since);
    // Exactly `count` keys have this prefix.
    RAFTBUS_EXPORT static When count(std::string_view prefix, std::uint64_t count);
    // The lease has neither expired nor been revoked.
    RAFTBUS_EXPORT static When alive(LeaseId lease);
    // The key's `property` ("value", "revision", "lease", "created" or "version") has the
    // `relation` ("=", "!=", "<" or ">") to the operand. An absent key has no value, and its
    // numbers are 0. Values compare as bytes, so "<" and ">" refuse a number for them.
    RAFTBUS_EXPORT static When compare(std::string_view key, std::string_view property,
                                       std::string_view relation, Value operand);
    // The comparison holds for every key from `start` to before `end`.
    RAFTBUS_EXPORT static When compare_range(std::string_view start, std::string_view end,
                                             std::string_view property, std::string_view relation,
                                             Value operand);
    RAFTBUS_EXPORT static When compare_range(const KeyRange& keys, std::string_view property,
                                             std::string_view relation, Value operand);

    Value fields;
};

struct Txn;

// A step of a transaction.
struct Op {
    // Writes a key, which expires after `ttl`, or with the `lease`. Its result is the Revision.
    RAFTBUS_EXPORT static Op set(std::string_view key, std::string_view value,
                                 std::optional<Milliseconds> ttl = {}, LeaseId lease = 0);
    // Writes a key, which keeps its TTL or lease. Its result is the Revision.
    RAFTBUS_EXPORT static Op set_keep_ttl(std::string_view key, std::string_view value);
    // As set(). Its result is a Written, with what the key held.
    RAFTBUS_EXPORT static Op swap(std::string_view key, std::string_view value,
                                  std::optional<Milliseconds> ttl = {}, LeaseId lease = 0);
    // Writes the key of `prefix` and the revision in 16 digits. Its result is a Written.
    RAFTBUS_EXPORT static Op set_sequential(std::string_view prefix, std::string_view value,
                                            std::optional<Milliseconds> ttl = {},
                                            LeaseId lease = 0);
    // Adds to a decimal number. Its result is an Incremented.
    RAFTBUS_EXPORT static Op increment(std::string_view key, std::int64_t by = 1);
    // Adds bytes at the end of a value. Its result is an Appended.
    RAFTBUS_EXPORT static Op append(std::string_view key, std::string_view value);
    // Deletes a key. Its result is a Deleted.
    RAFTBUS_EXPORT static Op erase(std::string_view key);
    // As erase(). Its result is a Written, with what the key held.
    RAFTBUS_EXPORT static Op take(std::string_view key);
    // Delete the keys with a prefix, or from `start` to before `end`. The result is a DeletedKeys.
    RAFTBUS_EXPORT static Op erase_prefix(std::string_view prefix);
    RAFTBUS_EXPORT static Op erase_range(std::string_view start, std::string_view end);
    // Count such keys. The result is a Counted.
    RAFTBUS_EXPORT static Op count(std::string_view prefix);
    RAFTBUS_EXPORT static Op count_range(std::string_view start, std::string_view end);
    // Reads a key. Its result is an optional<KeyValue>.
    RAFTBUS_EXPORT static Op get(std::string_view key);
    // Read the keys with a prefix, or from `start` to before `end`. The result is a Page.
    RAFTBUS_EXPORT static Op scan(std::string_view prefix, std::uint64_t limit = 1000,
                                  bool keys_only = false, bool reverse = false);
    RAFTBUS_EXPORT static Op scan_range(std::string_view start, std::string_view end,
                                        std::uint64_t limit = 1000, bool keys_only = false,
                                        bool reverse = false);
    // These three accept any range, including one without an end.
    RAFTBUS_EXPORT static Op erase_range(const KeyRange& keys);
    RAFTBUS_EXPORT static Op count_range(const KeyRange& keys);
    RAFTBUS_EXPORT static Op scan_range(const KeyRange& keys, std::uint64_t limit = 1000,
                                        bool keys_only = false, bool reverse = false);
    // Reads all keys of the range into one Page. If they exceed a limit, the transaction fails with
    // Code::too_large.
    RAFTBUS_EXPORT static Op scan_whole(const KeyRange& keys, bool keys_only = false,
                                        bool reverse = false);
    // Rewrites an existing key with its present value, and a new `ttl` or `lease` or neither. The
    // result is the Revision. An absent key fails the transaction with Code::condition_failed.
    RAFTBUS_EXPORT static Op set_keep_value(std::string_view key,
                                            std::optional<Milliseconds> ttl = {},
                                            LeaseId lease = 0);

    // Only Client::txn_extended() returns the results of these two steps.

    // Reads a key's remaining time and its lease. The result is an optional<Lifetime>.
    RAFTBUS_EXPORT static Op ttl(std::string_view key);
    // Runs a nested transaction, whose conditions see the state before the outermost transaction.
    // The result is an ExtendedTxnResult. Transactions nest at most 16 levels deep.
    RAFTBUS_EXPORT static Op txn(const Txn& nested);

    // The following functions return a modified copy, as in Op::set("a", "1").if_existing().

    // For a set: an absent key fails the whole transaction with Code::condition_failed.
    RAFTBUS_EXPORT Op if_existing() const;
    // For a set without a TTL or lease: the key keeps its TTL or lease.
    RAFTBUS_EXPORT Op keeping_ttl() const;
    // For a set, or the deletion of one key: the result is a Written, with the previous value.
    RAFTBUS_EXPORT Op with_previous() const;
    // In Client::txn_extended(), an optional<KeyValue>, a Page or a Written becomes an
    // optional<VersionedKey>, a VersionedPage or a VersionedWritten. On a nested transaction, the
    // function modifies each step. The setting key-versions must be on.
    RAFTBUS_EXPORT Op with_version() const;

    Value fields;
};

// Conditions, and the steps that are carried out as one write; at most 1,024 of them together.
struct Txn {
    // Adds a condition.
    Txn& when(When condition) { return add(conditions, std::move(condition.fields)); }
    // Adds a step for the case that all conditions hold.
    Txn& then(Op op) { return add(if_so, std::move(op.fields)); }
    // Adds a step for the case that a condition does not hold.
    Txn& otherwise(Op op) { return add(if_not, std::move(op.fields)); }

    Value::List conditions, if_so, if_not;

private:
    Txn& add(Value::List& list, Value fields) {
        list.push_back(std::move(fields));
        return *this;
    }
};

using OpResult = std::variant<Revision, Deleted, std::optional<KeyValue>, Page, Written,
                              Incremented, Appended, DeletedKeys, Counted>;

struct TxnResult {
    bool succeeded = false;         // the conditions held
    Revision revision = 0;          // of the transaction, and of every key that it set
    std::vector<OpResult> results;  // one for each step that was carried out
    bool operator==(const TxnResult&) const = default;
};

struct ExtendedTxnResult;

// OpResult cannot gain alternatives, because compiled programs depend on their number.
using ExtendedOpResult =
    std::variant<Revision, Deleted, std::optional<KeyValue>, Page, Written, Incremented, Appended,
                 DeletedKeys, Counted, std::optional<Lifetime>, std::optional<VersionedKey>,
                 VersionedPage, VersionedWritten, ExtendedTxnResult>;

// The result of Client::txn_extended(), or of a nested transaction.
struct ExtendedTxnResult {
    bool succeeded = false;                 // The conditions held.
    Revision revision = 0;                  // Nested transactions share the outermost revision.
    std::vector<ExtendedOpResult> results;  // There is one result for each executed step.
    bool operator==(const ExtendedTxnResult&) const = default;
};

}  // namespace v1
}  // namespace raftbus
