// SPDX-License-Identifier: MPL-2.0
// scan_gaps: ranges in which scans have found no key. A client that deletes a million keys leaves
// as many entries that say so. A scan passes over them once; from then on scans hop over the gap.
//
// Owns: the gaps, and that they stay true when keys are set and erased. A cache: without it answers
// are the same, and take longer. Must not know: layers.
#pragma once

#include <absl/container/btree_map.h>

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace raftbus {

struct GapLimits {
    std::size_t gaps_max = 65'536;
    std::uint64_t bytes_max = 32 << 20;  // of the keys at which they begin and end
};

class KvGaps {
public:
    // Where a gap ends, exclusive; nullopt: at the end of all keys.
    using End = std::optional<std::string>;

    using Map = absl::btree_map<std::string, End, std::less<>>;  // The ends, by beginning.

    explicit KvGaps(const GapLimits& limits = {}) : limits_(limits) {}

    // There is no key from `begin` (inclusive) to `end`. Beyond the limits all other gaps are
    // forgotten.
    void add(std::string_view begin, const End& end);
    // The end of the gap that the key is in; null if it is in no gap. Valid until the next change.
    const End* find(std::string_view key) const;
    // The beginning of the gap that the keys just below this one are in; null likewise.
    const std::string* before(std::string_view key) const;
    void key_set(std::string_view key) {
        if (!gaps_.empty()) split(key);
    }
    void key_erased(std::string_view key) {
        if (!gaps_.empty()) close(key);
    }
    void clear();
    const Map& all() const { return gaps_; }
    bool empty() const { return gaps_.empty(); }
    std::size_t size() const { return gaps_.size(); }
    std::uint64_t bytes() const { return bytes_; }

private:
    void split(std::string_view key);
    void close(std::string_view key);
    Map::const_iterator holding(std::string_view key) const;
    void insert(std::string begin, End end);
    Map::iterator erase(Map::const_iterator gap);  // returns the next one
    static std::uint64_t bytes_of(const Map::value_type& gap) {
        return gap.first.size() + (gap.second ? gap.second->size() : 0);
    }

    GapLimits limits_;
    Map gaps_;  // by their begin; no two overlap or touch
    std::uint64_t bytes_ = 0;
};

// This many bytes 0xff come after every key: no key is that long.
inline constexpr std::size_t kBehindAllKeys = 64 << 10;
// The first possible key after this one.
inline std::string successor(std::string_view key) {
    return std::string(key) + '\0';
}

}  // namespace raftbus
