// SPDX-License-Identifier: MPL-2.0
// record_walk: walks over a checkpoint's keys in their order, and then over its leases.
//
// A key's large value and its lease are in notes of their own. The walk reads a group of keys, and
// then the notes of the same range, so its cost follows the prefix and not the store.
//
// Invariant: no iterator of the base outlives a call, so each call may come from another thread.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "messages/local/views.hpp"
#include "storage/kv/base.hpp"
#include "storage/kv/key_interval.hpp"
#include "storage/kv/view/view_records.hpp"
#include "storage/values/reference.hpp"

namespace raftbus {

// A record whose large value has not been read. Its views last until their cursor moves.
struct WalkedRecord {
    std::string_view head;       // See append_head().
    std::uint64_t revision = 0;  // It is UINT64_MAX for a lease.
    std::string_view small_value = {};
    std::optional<ValueRef> large_value = {};
};

// The methods throw StateDamaged or DiskFailed.
class RecordWalk {
public:
    RecordWalk(std::shared_ptr<KvBase> checkpoint, const ViewSelection& selection);

    // Returns nullopt at the end.
    std::optional<WalkedRecord> next();

private:
    struct Key {
        std::size_t start = 0;  // The key and then its small value are at this place in `bytes_`.
        std::size_t key_bytes = 0, value_bytes = 0;
        std::uint64_t revision = 0;
        KeyOrigin origin = {};
        WallTime expires_at = {};
        std::uint64_t lease = 0;
        std::optional<ValueRef> large_value = {};
    };

    std::string_view name_of(const Key& key) const;
    WalkedRecord record_of(const Key& key);
    void read_keys();
    void join_notes(char space, const std::function<void(Key&, std::string_view)>& use);
    void take_times_of_leases();
    void read_leases();

    const std::shared_ptr<KvBase> base_;
    const WallTime clock_;
    const bool with_ttl_;
    std::optional<KeyInterval> unread_keys_;    // It is nullopt after the last group of keys.
    std::optional<std::string> unread_leases_;  // The name at which the next group begins.
    // The current group. Only one of the two lists has elements.
    std::vector<Key> keys_;
    std::vector<ViewedLease> leases_;
    std::size_t position_ = 0;
    std::string bytes_;
    std::string head_;  // The last record refers to it.
};

}  // namespace raftbus
