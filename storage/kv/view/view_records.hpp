// SPDX-License-Identifier: MPL-2.0
// view_records: the bytes in which a frozen view hands out keys and leases
// (messages/protocol/administration.md, "Views").
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "storage/commands/numbers.hpp"

namespace raftbus {

struct ViewedKey {
    static constexpr std::uint64_t kKind = 0;

    std::string_view key;
    std::uint64_t revision = 0, created = 0, version = 0;
    std::uint64_t lease = 0;  // 0 means no lease.
    // It is 0 if the key is due to expire, and nullopt if the key has no time limit.
    std::optional<std::uint64_t> left_ms = {};
    std::uint64_t value_bytes = 0;
    std::string_view value = {};  // It is empty if the values are omitted.
};

struct ViewedLease {
    static constexpr std::uint64_t kKind = 1;

    std::uint64_t id = 0, ttl_ms = 0;
    std::uint64_t left_ms = 0;  // It is 0 if the lease is due to expire.
};

// Appends the record up to its value, which the caller appends unless the values are omitted.
inline void append_head(std::string& out, const ViewedKey& key) {
    append_varint(out, ViewedKey::kKind);
    append_sized(out, key.key);
    for (const std::uint64_t number : {key.revision, key.created, key.version, key.lease,
                                       key.left_ms ? *key.left_ms + 1 : 0, key.value_bytes})
        append_varint(out, number);
}

inline void append_head(std::string& out, const ViewedLease& lease) {
    for (const std::uint64_t number : {ViewedLease::kKind, lease.id, lease.ttl_ms, lease.left_ms})
        append_varint(out, number);
}

// Passes each record to one of the two functions. Returns false if the bytes are not whole records.
template <class UseKey, class UseLease>
bool each_view_record(std::string_view records, bool keys_only, const UseKey& use_key,
                      const UseLease& use_lease) {
    VarintReader in(records);
    while (!in.done()) {
        const std::uint64_t kind = in.number();
        if (kind == ViewedLease::kKind) {
            const ViewedLease lease{in.number(), in.number(), in.number()};
            if (in.ok()) use_lease(lease);
            continue;
        }
        if (kind != ViewedKey::kKind) return false;
        ViewedKey key{.key = in.sized(),
                      .revision = in.number(),
                      .created = in.number(),
                      .version = in.number(),
                      .lease = in.number()};
        if (const std::uint64_t left = in.number(); left > 0) key.left_ms = left - 1;
        if (!keys_only) key.value = in.sized();
        key.value_bytes = keys_only ? in.number() : key.value.size();
        if (in.ok()) use_key(key);
    }
    return in.ok();
}

}  // namespace raftbus
