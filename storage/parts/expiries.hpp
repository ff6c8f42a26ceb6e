// SPDX-License-Identifier: MPL-2.0
// expiries: which keys expire, and when: an index over the expires_at of their records, in the
// order of (time, key), all of it in memory.
//
// Owns: the index, and what of it has changed since the last flush. An entry may be stale: the
// key's record says whether it still expires then. So a SET without a time need not look up the
// record that it replaces if that is beneath the newest table. Must not know: records, clocks.
#pragma once

#include <absl/container/btree_map.h>
#include <absl/container/btree_set.h>

#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "messages/types.hpp"

namespace raftbus {

class KvTable;

class Expiries {
public:
    struct Entry {
        WallTime at;
        std::string key;
        auto operator<=>(const Entry&) const = default;
    };

    void add(WallTime at, std::string_view key);
    // Does nothing if there is no such entry.
    void remove(WallTime at, std::string_view key);
    // The first entry whose time is `clock` or earlier; null if nothing is due. Valid until the
    // next change.
    const Entry* due(WallTime clock) const;
    // When the first entry is due; nullopt if there are no entries.
    std::optional<WallTime> next() const;
    std::size_t size() const { return entries_.size(); }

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
    absl::btree_set<Entry> entries_;
    Changes changed_;
};

}  // namespace raftbus
