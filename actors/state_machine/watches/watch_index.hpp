// SPDX-License-Identifier: MPL-2.0
// watch_index: which watches are on a key.
//
// Owns: the watches of single keys, of prefixes and of ranges, each in order, so that a change
// finds its watches without looking at the others. Must not know: what watches are told.
#pragma once

#include <absl/container/btree_map.h>
#include <absl/container/btree_set.h>

#include <functional>
#include <string>
#include <string_view>

#include "actors/state_machine/watches/range_watches.hpp"
#include "base/types.hpp"
#include "storage/kv/key_interval.hpp"

namespace raftbus {

struct WatchedKey {
    std::string key;
    bool prefix = false;                    // every key that begins with it
    std::optional<KeyInterval> range = {};  // If it is set, the other fields are unused.
};

class WatchIndex {
public:
    // CHECKs that the watch is not on this key yet.
    void add(const WatchedKey& key, WatchNumber watch);
    // Does nothing if it is not there.
    void remove(const WatchedKey& key, WatchNumber watch);
    bool empty() const { return keys_.empty() && prefixes_.empty() && ranges_.empty(); }

    // Calls `use` for each watch on the key: first those of the key itself, then those of ranges,
    // then those of its prefixes, the longest first. Watches of the same keys are in the order of
    // their numbers. The prefixes cost one lookup for each that is found, and one for each that
    // sorts in between and only begins like the key.
    template <class Use>
    void each(std::string_view key, Use use) const {
        if (const auto at = keys_.find(key); at != keys_.end())
            for (const WatchNumber watch : at->second) use(watch);
        if (!ranges_.empty()) ranges_.each(key, use);
        std::string_view rest = key;  // the prefixes that are left are not longer
        for (;;) {
            auto at = prefixes_.upper_bound(rest);
            if (at == prefixes_.begin()) return;
            --at;
            const std::size_t common = common_bytes(at->first, rest);
            if (common < at->first.size()) {
                rest = rest.substr(0, common);
                continue;
            }
            for (const WatchNumber watch : at->second) use(watch);
            if (common == 0) return;
            rest = rest.substr(0, common - 1);
        }
    }

private:
    using ByKey = absl::btree_map<std::string, absl::btree_set<WatchNumber>, std::less<>>;
    static std::size_t common_bytes(std::string_view a, std::string_view b);

    ByKey keys_;
    ByKey prefixes_;
    RangeWatches ranges_;
};

}  // namespace raftbus
