// SPDX-License-Identifier: MPL-2.0
#include "actors/state_machine/watches/watch_index.hpp"

#include <algorithm>

#include "base/check.hpp"

namespace raftbus {

void WatchIndex::add(const WatchedKey& key, WatchNumber watch) {
    if (key.range) return ranges_.add(*key.range, watch);
    const bool added = (key.prefix ? prefixes_ : keys_)[key.key].insert(watch).second;
    CHECK(added, "a watch is told of a change once");
}

void WatchIndex::remove(const WatchedKey& key, WatchNumber watch) {
    if (key.range) return ranges_.remove(*key.range, watch);
    ByKey& watches = key.prefix ? prefixes_ : keys_;
    const auto at = watches.find(key.key);
    if (at == watches.end()) return;
    CHECK(!at->second.empty(), "a key without watches is not kept");
    at->second.erase(watch);
    if (at->second.empty()) watches.erase(at);
}

std::size_t WatchIndex::common_bytes(std::string_view a, std::string_view b) {
    return static_cast<std::size_t>(std::mismatch(a.begin(), a.end(), b.begin(), b.end()).first -
                                    a.begin());
}

}  // namespace raftbus
