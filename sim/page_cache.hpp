// SPDX-License-Identifier: MPL-2.0
// page_cache: the keys of a simulated base that can be read without waiting for the disk.
//
// A key stays cold until a read has waited for it, so a mere retry never succeeds. Some of those
// reads leave nothing in the cache, as on a machine that is short of memory or of open files.
//
// Invariant: the cache holds only keys that were read since the last flush.
#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <string_view>

#include "base/random.hpp"

namespace raftbus::sim {

class PageCache {
public:
    // That share of the reads leaves nothing in the cache.
    PageCache(std::uint64_t miss_percent, std::uint64_t seed)
        : miss_percent_(miss_percent), random_(seed) {}

    bool has(std::string_view key) const { return keys_.contains(key); }
    void read(std::string_view key) {
        if (!has(key) && random_.below(100) >= miss_percent_) keys_.emplace(key);
    }
    // A flush writes new files.
    void clear() { keys_.clear(); }

private:
    std::uint64_t miss_percent_;
    Random random_;
    std::set<std::string, std::less<>> keys_;
};

}  // namespace raftbus::sim
