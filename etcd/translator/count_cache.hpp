// SPDX-License-Identifier: MPL-2.0
// count_cache: remembers how many keys follow a page of a range, at the page's revision.
//
// Every page of a listing reports the number of remaining keys. Counting them anew for each page
// would make the listing quadratic.
#pragma once

#include <algorithm>
#include <cstdint>
#include <deque>
#include <optional>
#include <string>

namespace raftbus::etcd {

class CountCache {
public:
    struct Range {
        std::int64_t revision = 0;
        std::string key, range_end;
        bool operator==(const Range&) const = default;
    };

    void add(Range range, std::int64_t count) {
        if (entries_.size() == kEntriesMax) entries_.pop_front();
        entries_.push_back({std::move(range), count});
    }
    // Removes the entry, because a listing asks for each page once.
    std::optional<std::int64_t> take(const Range& range) {
        const auto found = std::ranges::find(entries_, range, &Entry::range);
        if (found == entries_.end()) return std::nullopt;
        const std::int64_t count = found->count;
        entries_.erase(found);
        return count;
    }

private:
    static constexpr std::size_t kEntriesMax = 256;
    struct Entry {
        Range range;
        std::int64_t count;
    };
    std::deque<Entry> entries_;  // The oldest entry is first.
};

}  // namespace raftbus::etcd
