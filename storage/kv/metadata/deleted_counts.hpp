// SPDX-License-Identifier: MPL-2.0
// deleted_counts: how many keys the recent range deletions have removed, until that enters the
// digest. Nodes finish a long deletion at different indexes, so the counts of each minute enter the
// digest together, a minute after its end. Replicated state, and a value.
#pragma once

#include <map>
#include <optional>

#include "base/types.hpp"
#include "storage/commands/numbers.hpp"
#include "storage/old/old_rules.hpp"

namespace raftbus {

class DeletedCounts {
public:
    // A deletion counts with at most this many keys, so that its count is known soon after its
    // beginning, however long it runs.
    static std::uint64_t keys_max(const OldRules& old) {
        return old.digests_whole_counts ? UINT64_MAX : 10'000;
    }
    // Counts keys of the deletion that began at `clock`. It may be called again with further keys.
    void add(WallTime clock, std::uint64_t keys) { by_minute_[minute_of(clock)] += keys; }
    // Returns true if the count of a deletion that began at `began` is needed at `clock`.
    static bool is_due(WallTime began, WallTime clock) {
        return minute_of(began) + kMinutesLater <= minute_of(clock);
    }
    // Removes and returns the oldest count, if it is due.
    std::optional<std::uint64_t> take_due(WallTime clock) {
        if (by_minute_.empty() || by_minute_.begin()->first + kMinutesLater > minute_of(clock))
            return std::nullopt;
        return by_minute_.extract(by_minute_.begin()).mapped();
    }

    // The counts are one note, under this name.
    static constexpr char kSpace = '}';
    std::string encode() const {
        std::string bytes;
        for (const auto& [minute, keys] : by_minute_) {
            append_varint(bytes, minute);
            append_varint(bytes, keys);
        }
        return bytes;
    }
    bool load(std::string_view content) {
        VarintReader in(content);
        while (!in.done()) by_minute_.insert({in.number(), in.number()});
        return in.ok();
    }

private:
    static constexpr std::uint64_t kMinutesLater = 2;
    static std::uint64_t minute_of(WallTime clock) {
        return static_cast<std::uint64_t>(clock.value) / 60'000'000;
    }

    std::map<std::uint64_t, std::uint64_t> by_minute_;
};

}  // namespace raftbus
