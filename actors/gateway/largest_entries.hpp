// SPDX-License-Identifier: MPL-2.0
// largest_entries: selects the largest entries of an unordered map, for a report.
#pragma once

#include <algorithm>
#include <tuple>
#include <vector>

namespace raftbus {

// Returns up to `count` entries, the one with the greatest `size_of(value)` first. Ties are decided
// by the keys, so the map's order does not reach the result.
template <class Map, class SizeOf>
auto largest_entries(const Map& map, std::size_t count, SizeOf size_of) {
    std::vector<const typename Map::value_type*> entries;
    entries.reserve(map.size());
    for (const auto& entry : map) entries.push_back(&entry);
    const auto end = entries.begin() + static_cast<std::ptrdiff_t>(std::min(count, map.size()));
    std::partial_sort(entries.begin(), end, entries.end(), [&](const auto* a, const auto* b) {
        const auto size_a = size_of(a->second), size_b = size_of(b->second);
        return std::tie(size_b, a->first) < std::tie(size_a, b->first);
    });
    entries.erase(end, entries.end());
    return entries;
}

}  // namespace raftbus
