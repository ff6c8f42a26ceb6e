// SPDX-License-Identifier: MPL-2.0
// watch_index: which watches are on a key.
//
// Owns: the watches of single keys and those of prefixes, each in order, so that a change finds its
// watches without looking at the others. Must not know: what watches are told.
#pragma once

#include <absl/container/btree_map.h>
#include <absl/container/btree_set.h>

#include <functional>
#include <string>
#include <string_view>

#include "base/types.hpp"
#include "storage/kv/key_interval.hpp"

namespace raftbus {

struct WatchedKey {
    std::string key;
    bool prefix = false;  // every key that begins with it
    // A range is indexed by the prefix that all its keys share, and narrows that prefix.
    std::optional<KeyInterval> range = {};
};

class WatchIndex {
public:
    // CHECKs that the watch is not on this key yet.
    void add(const WatchedKey& key, WatchNumber watch);
    // Does nothing if it is not there.
    void remove(const WatchedKey& key, WatchNumber watch);
    bool empty() const { return keys_.empty() && prefixes_.empty(); }

    // Calls `use` for each watch on the key: first those of the key itself, then those of its
    // prefixes, the longest first; each group in the order of numbers. Costs one lookup for each
    // prefix that is found, and one for each that sorts in between and only begins like the key.
    template <class Use>
    void each(std::string_view key, Use use) const {
        if (const auto at = keys_.find(key); at != keys_.end())
            for (const WatchNumber watch : at->second) use(watch);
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
};

}  // namespace raftbus
