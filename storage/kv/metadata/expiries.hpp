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

#include "messages/types.hpp"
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
    // Does nothing if there is no such entry.
    void remove(WallTime at, std::string_view key);
    // The first entry whose time is `clock` or earlier; null if nothing is due. Valid until the
    // next change.
    const Entry* due(WallTime clock) const;
    // When the first entry is due; nullopt if there are no entries.
    std::optional<WallTime> next() const;
    std::size_t size() const { return entries_.size(); }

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
    struct Timed {
        OwnedKey key;
        WallTime at;
    };
    void replace(std::string_view key, WallTime at);
    Timed& timed(std::string_view key);
    void record_change(Entry entry, bool there);

    absl::btree_set<Entry> entries_;
    KeyHash<std::unique_ptr<Timed>> by_key_;  // the time of one entry of each key
    Changes changed_;
};

}  // namespace raftbus
