// SPDX-License-Identifier: MPL-2.0
// count_cache: remembers how many keys follow a page of a range, at the page's revision.
//
// Every page of a listing reports the number of remaining keys. Counting them anew for each page
// would make the listing quadratic. A client may send its pages to several nodes in turn, so an
// entry also serves later pages, which count only the keys in between.
#pragma once

#include <cstdint>
#include <deque>
#include <string>

namespace raftbus::etcd {

class CountCache {
public:
    struct Range {
        std::int64_t revision = 0;
        std::string key, range_end;
    };
    struct Entry {
        std::string user;  // Another user may lack the permission to count the keys in between.
        Range range;
        std::int64_t count = 0;
    };

    void add(Entry entry) {
        if (entries_.size() == kEntriesMax) entries_.pop_front();
        entries_.push_back(std::move(entry));
    }
    // Returns the shortest known range that contains `range` and has the same end, or null.
    const Entry* find(const std::string& user, const Range& range) const {
        const Entry* best = nullptr;
        for (const Entry& entry : entries_)
            if (entry.range.revision == range.revision && entry.range.key <= range.key &&
                entry.range.range_end == range.range_end && entry.user == user &&
                (best == nullptr || entry.range.key > best->range.key))
                best = &entry;
        return best;
    }

private:
    static constexpr std::size_t kEntriesMax = 256;
    std::deque<Entry> entries_;  // The oldest entry is first.
};

}  // namespace raftbus::etcd
