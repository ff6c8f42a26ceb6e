// SPDX-License-Identifier: MPL-2.0
// expiries: which keys expire, and when: an index over the expires_at of their records, in the
// order of (time, key), all of it in memory.
//
// Owns: the index, and what of it has changed since the last flush. Each key has at most one entry,
// except in a state of an earlier release: that may hold stale ones, so the key's record says
// whether the key still expires when an entry is due. Must not know: records, clocks.
#pragma once

#include <absl/container/btree_map.h>
#include <absl/container/btree_set.h>

#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/types.hpp"
#include "storage/kv/key_hash.hpp"

namespace raftbus {

class KvTable;

class Expiries {
public:
    struct Entry {
        WallTime at;
        std::string key;
        auto operator<=>(const Entry&) const = default;
    };

    // The key expires at that time from now on; 0: never.
    void set(std::string_view key, WallTime at) {
        if (at || !entries_.empty()) replace(key, at);
    }
    // Returns false if the key has no expiry time.
    bool may_expire(std::string_view key) const {
        return !entries_.empty() && by_key_.find(key) != nullptr;
    }
    // Does nothing if there is no such entry.
    void remove(WallTime at, std::string_view key);
    // The first entry whose time is `clock` or earlier; null if nothing is due. Valid until the
    // next change.
    const Entry* due(WallTime clock) const;
    // Returns the keys of the first `most` such entries. The views last until the next change.
    std::vector<std::string_view> due_keys(WallTime clock, std::size_t most) const {
        std::vector<std::string_view> keys;
        for (const Slot& entry : entries_) {
            if (entry.at > clock || keys.size() == most) break;
            keys.emplace_back(entry.key());
        }
        return keys;
    }
    // When the first entry is due; nullopt if there are no entries.
    std::optional<WallTime> next() const;
    std::size_t size() const { return entries_.size(); }
    // Returns the approximate memory of the index, without the unflushed changes.
    std::uint64_t memory_bytes() const;

    // The number of entries that the next flush has to write or delete.
    std::size_t changed() const { return changed_.size(); }
    // What has changed since the last call. True: the entry is there; false: it was removed.
    using Changes = absl::btree_map<Entry, bool>;
    Changes take_changes() { return std::exchange(changed_, {}); }
    // Notes the changes in the table, for the layer beneath: 'x', the time (8 bytes, big-endian)
    // and the key, without content; or the deletion of that. There may be a million: work for
    // another thread.
    static void note(const Changes& changes, KvTable& table);
    // Loads one such note. False if it cannot be read.
    bool load(std::string_view note);
    static constexpr char kSpace = 'x';

private:
    // The only copy of an entry. Both indexes point to it.
    struct Timed {
        struct Key : Entry {
            std::string_view view() const { return key; }
        } key;
    };
    // The time is repeated here, so that only a tie makes a comparison follow the pointer.
    struct Slot {
        WallTime at;
        std::unique_ptr<const Timed> timed;
        std::string_view key() const { return timed->key.view(); }
    };
    struct Wanted {
        WallTime at;
        std::string_view bytes;
        std::string_view key() const { return bytes; }
    };
    struct Order {
        using is_transparent = void;
        bool operator()(const auto& a, const auto& b) const {
            return a.at != b.at ? a.at < b.at : a.key() < b.key();
        }
    };
    void replace(std::string_view key, WallTime at);
    bool insert(WallTime at, std::string_view key);
    void record_change(Entry entry, bool there);

    absl::btree_set<Slot, Order> entries_;
    KeyHash<const Timed*> by_key_;  // The entry that was inserted last for each key.
    std::uint64_t key_bytes_ = 0;   // The total length of the entries' keys.
    Changes changed_;
};

}  // namespace raftbus
