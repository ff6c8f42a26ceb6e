// SPDX-License-Identifier: MPL-2.0
// transaction: several keys tested and changed as one command. If all conditions hold, the steps of
// one branch are carried out, otherwise those of the other. Each step sees what earlier ones did.
//
// Every write of keys beyond a plain SET or DELETE is a transaction of one step.
//
// Owns: its bytes inside a command. Must not know: how it is carried out, who sends it.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.hpp"
#include "messages/protocol/protocol.hpp"

namespace raftbus {

using TransactionCondition = client::TxnCondition;

enum class StepKind : std::uint8_t {
    set = 1,
    erase,
    get,
    scan,
    erase_range,
    count,
    increment,
    append,
    touch,  // sets an existing key to the value that it has
    nested
};

// How a step affects the store. An update computes a key's new value from its old one, and keeps
// the key's TTL or lease unless it is a touch.
enum class StepAction : std::uint8_t { set, update, erase, erase_range, get, scan, count, nest };

// The properties of one kind of step.
struct StepInfo {
    enum Flag : unsigned {
        kHasValue = 1,     // the step carries a value, which a LOG reply shows
        kExpensive = 2,    // its work does not follow from its size, so the gateway paces it
        kReturnsSize = 4,  // the result of an update has the new value's size instead of the value
        kExtended = 8,     // the log has the step only in its extended form
    };
    std::string_view name;  // in a LOG reply; empty: this release does not know the kind
    StepAction action = StepAction::get;
    unsigned flags = 0;
    constexpr bool has(Flag flag) const { return (flags & flag) != 0; }
};
[[gnu::always_inline]] constexpr StepInfo info_of(StepKind kind) {
    using enum StepAction;
    using enum StepInfo::Flag;
    switch (kind) {
            // clang-format off
        case StepKind::set: return {"set", set, kHasValue};
        case StepKind::erase: return {"delete", erase};
        case StepKind::get: return {"get", get};
        case StepKind::scan: return {"scan", scan, kExpensive};
        case StepKind::erase_range: return {"delete-range", erase_range};
        case StepKind::count: return {"count", count, kExpensive};
        case StepKind::increment: return {"increment", update};
        case StepKind::append: return {"append", update, kHasValue | kExpensive | kReturnsSize};
        case StepKind::touch: return {"touch", update, kExpensive | kExtended};
        case StepKind::nested: return {"txn", nest, kExtended};
            // clang-format on
    }
    return {};
}

struct TransactionStep {
    StepKind kind = StepKind::get;
    std::string_view key;                 // of a range: where it starts
    std::string_view value;               // set, append
    std::uint64_t ttl_ms = 0;             // set; 0: none
    std::optional<std::string_view> end;  // of a range: exclusive; nullopt: to the last key
    // scan: items. erase_range: keys; 0: all. append: bytes that the value may have.
    std::uint64_t limit = 0;
    bool keys_only = false;     // scan
    std::uint64_t lease = 0;    // set; 0: none
    std::int64_t by = 0;        // increment
    bool previous = false;      // set, erase: the result tells what the key held
    bool sequence = false;      // set: see sequence_key()
    bool reverse = false;       // scan
    bool keep_ttl = false;      // set: the key keeps its expiry time or its lease
    bool with_ttl = false;      // get: the result has the key's remaining time and its lease
    bool with_version = false;  // The keys in the result have their origins and leases.
    bool existing = false;      // set, touch: the transaction is refused if the key is absent.
    bool whole = false;         // scan: it returns all keys, or the transaction is refused.
    client::Nested nested = {};
    bool up_to_limit = false;  // `whole` applies only to the first `limit` keys.
    bool operator==(const TransactionStep&) const = default;

    bool extended() const { return with_version || existing || whole || kind == StepKind::nested; }
    bool on_key() const { return !on_range() && kind != StepKind::nested; }
    bool uses_ttl_field() const { return keep_ttl || with_ttl; }
    StepAction action() const { return info_of(kind).action; }
    bool on_range() const {
        using enum StepAction;
        return action() == scan || action() == count || action() == erase_range;
    }
    bool reads() const {
        using enum StepAction;
        return action() == scan || action() == count || action() == get || action() == nest;
    }
};
// The key that a step with `sequence` sets at that revision.
std::string sequence_key(std::string_view key, std::uint64_t revision);

// Views into a command's value, or into memory that the caller keeps alive.
struct Transaction {
    // Limits on what all steps together return: items of scans, and bytes of values and of scanned
    // keys. They are in the log, so that all nodes have the same.
    std::uint64_t items_max = 0;
    std::uint64_t bytes_max = 0;
    std::vector<TransactionCondition> conditions;
    std::vector<TransactionStep> then;
    std::vector<TransactionStep> otherwise;
    // Its client has sent the one step of `then`, and is answered as to that: with its result, or
    // with ConditionFailed.
    bool alone = false;
    bool operator==(const Transaction&) const = default;

    // The number of nested transactions in both branches.
    std::uint32_t groups() const;
    // Returns true if the fields of each step fit together, and the nesting is correct.
    // read_transaction() refuses any other transaction.
    bool valid() const;
};

// For each Nested::group, and at 0 for the outermost transaction: '1' if its conditions hold, and
// otherwise '0'. Outcome notes store these bytes.
using Verdicts = std::string;
// Returns the steps of a branch that the verdicts select. A nested transaction stays in front of
// its steps, and its `nested.then` becomes the number of its results.
std::vector<TransactionStep> path_through(std::span<const TransactionStep> branch,
                                          std::string_view verdicts);

void append_transaction(std::string& out, const Transaction& transaction);
Result<Transaction> read_transaction(std::string_view bytes);

}  // namespace raftbus
