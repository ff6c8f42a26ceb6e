// SPDX-License-Identifier: MPL-2.0
#include "storage/kv/history/creation_log.hpp"

#include <algorithm>

#include "storage/commands/numbers.hpp"

namespace raftbus {
namespace {

// A chunk ends at either limit.
constexpr std::size_t kCreationChunkEntries = 256, kCreationChunkBytes = 16 << 10;
// A count reads the log within one turn, so this limit bounds the work of that turn.
constexpr std::size_t kCreationChunksMax = 1'024;
constexpr std::uint64_t kCreationsPerWorkUnit = 4;

}  // namespace

void CreationLog::add(std::string_view key, LogIndex revision, bool created) {
    if (revision <= complete_after_) return;
    if (chunks_.empty() || chunks_.back().count == kCreationChunkEntries ||
        chunks_.back().entries.size() >= kCreationChunkBytes) {
        if (!chunks_.empty()) chunks_.back().entries.shrink_to_fit();
        chunks_.push_back({.least_key = std::string(key),
                           .greatest_key = std::string(key),
                           .oldest = revision,
                           .newest = chunks_.empty() ? revision : chunks_.back().newest});
        bytes_ += chunks_.back().bytes();
    }
    Chunk& chunk = chunks_.back();
    bytes_ -= chunk.bytes();
    append_varint(chunk.entries, 2 * revision.value + (created ? 1 : 0));
    append_sized(chunk.entries, key);
    ++chunk.count;
    chunk.growth += created ? 1 : -1;
    if (key < chunk.least_key) chunk.least_key = key;
    if (key > chunk.greatest_key) chunk.greatest_key = key;
    chunk.oldest = std::min(chunk.oldest, revision);
    chunk.newest = std::max(chunk.newest, revision);
    bytes_ += chunk.bytes();
    while (bytes_ > bytes_max_ || chunks_.size() > kCreationChunksMax) drop_oldest();
}

void CreationLog::forget_through(LogIndex revision) {
    complete_after_ = std::max(complete_after_, revision);
    while (!chunks_.empty() && chunks_.front().newest <= revision) drop_oldest();
}

void CreationLog::drop_oldest() {
    complete_after_ = std::max(complete_after_, chunks_.front().newest);
    bytes_ -= chunks_.front().bytes();
    chunks_.pop_front();
}

std::int64_t CreationLog::growth_since(LogIndex as_of, const KeyInterval& keys, Work& work) const {
    CHECK(reaches(as_of), "the log lacks some of those entries");
    std::int64_t growth = 0;
    for (auto chunk = chunks_.rbegin(); chunk != chunks_.rend() && chunk->newest > as_of; ++chunk) {
        work.spend(1);
        if (chunk->greatest_key < keys.start || (keys.end && *keys.end <= chunk->least_key))
            continue;
        if (chunk->oldest > as_of && keys.contains(chunk->least_key) &&
            keys.contains(chunk->greatest_key)) {
            growth += chunk->growth;
            continue;
        }
        work.spend(chunk->count / kCreationsPerWorkUnit);
        for (VarintReader in(chunk->entries); !in.done();) {
            const std::uint64_t head = in.number();
            const std::string_view key = in.sized();
            if (head / 2 > as_of.value && keys.contains(key)) growth += head % 2 == 1 ? 1 : -1;
        }
    }
    return growth;
}

}  // namespace raftbus
