// SPDX-License-Identifier: MPL-2.0
// creation_log: the keys that recent revisions have created or deleted. With it, a count at an old
// revision is the present count minus the growth since, and reads neither keys nor segments.
//
// Invariant: the log has every creation and deletion after `complete_after_` that the history has
// recorded. It is only in memory, and drops its oldest entries to stay within its bounds.
#pragma once

#include <deque>

#include "base/types.hpp"
#include "storage/kv/key_interval.hpp"
#include "storage/kv/work.hpp"

namespace raftbus {

class CreationLog {
public:
    explicit CreationLog(std::uint64_t bytes_max) : bytes_max_(bytes_max) {}

    // The entries of a long deletion may follow those of later revisions.
    void add(std::string_view key, LogIndex revision, bool created);
    // Gives up the entries up to that revision.
    void forget_through(LogIndex revision);

    bool reaches(LogIndex as_of) const { return as_of >= complete_after_; }
    // Returns how many more keys the range has now than at a revision that the log reaches.
    std::int64_t growth_since(LogIndex as_of, const KeyInterval& keys, Work& work) const;

    std::uint64_t memory_bytes() const { return bytes_; }

private:
    // Consecutive entries, with a summary that answers most questions without them.
    struct Chunk {
        std::string entries;  // Each has a varint, 2 * revision + created, and then the sized key.
        std::uint32_t count = 0;
        std::int32_t growth = 0;
        std::string least_key, greatest_key;
        LogIndex oldest;  // The least revision in this chunk.
        LogIndex newest;  // The greatest revision in this chunk and in all earlier ones.

        std::uint64_t bytes() const {
            return sizeof(Chunk) + entries.size() + least_key.size() + greatest_key.size();
        }
    };
    void drop_oldest();

    std::uint64_t bytes_max_;
    std::deque<Chunk> chunks_;  // The oldest chunk is first.
    std::uint64_t bytes_ = 0;
    LogIndex complete_after_;
};

}  // namespace raftbus
