// SPDX-License-Identifier: MPL-2.0
// store_model: the keys under one prefix that only one client writes, with all their past, as
// docs/reference/protocol.md describes them. It shares no code with the state.
//
// Owns: what each request on them has to answer. Must not know: nodes, time, leases.
#pragma once

#include <map>
#include <optional>

#include "base/value.hpp"
#include "messages/protocol/field.hpp"

namespace raftbus::sim {

class StoreModel {
public:
    // With `versioned`, all requests and watches have the field `with_version`.
    explicit StoreModel(bool versioned = false) : versioned_(versioned) {}

    // Carries out a write that took place at `revision`. Returns the fields that its reply must
    // have; of a refusal, `error`. Ranges are named by `prefix`.
    Value::Map write(const Value& request, std::uint64_t revision);
    // The same for GET, SCAN and COUNT as of a revision; a scan with all its items.
    Value::Map read(const Value& request, std::uint64_t revision) const;
    // Returns the fields of the prefix's quota in QUOTAS, or no field if there is no quota.
    Value::Map quota() const;

    // As a watch with `prev` is told them, oldest first.
    const std::vector<Value>& events() const { return events_; }
    // Of the last change; 0: there was none.
    std::uint64_t newest() const {
        return events_.empty() ? 0 : events_.back()[Field::revision].number();
    }

private:
    struct Held {
        std::string value;
        std::uint64_t revision = 0, created = 0, version = 0;
    };
    using Keys = std::map<std::string, Held, std::less<>>;

    Value::Map fields_of(const Held& held) const;
    Value item_of(std::string_view key, const Held& held) const;
    Value::List items_of(const Keys& keys, const Value::List& wanted) const;
    Value::Map read_in(const Keys& keys, const Value& request) const;
    Value::Map transact(const Value& request, std::uint64_t revision, const Keys& before);
    static bool compares(const Value& condition, const Keys& keys);
    bool holds(const Value& condition) const;
    Value::Map step(const Value& request, std::uint64_t revision);
    Value::Map erase(const Value& request, std::uint64_t revision);
    // Returns what the key held.
    Value change(const std::string& key, const std::optional<std::string>& value,
                 std::uint64_t revision);

    bool versioned_;
    Keys keys_;
    std::vector<Value> events_;
    std::uint64_t keys_max_ = 0;  // the quota; 0: none
};

// True if `got` has all that `expected` has: maps may have more fields.
bool has_all_of(const Value& expected, const Value& got);

}  // namespace raftbus::sim
