// SPDX-License-Identifier: MPL-2.0
// live_cache: keeps large values in memory for as long as their keys hold them.
//
// ValueCache holds whole batches, including the values that have been replaced since. This cache
// holds single values, and its owner removes each one that is replaced, so a data set that is
// overwritten reuses its memory.
//
// Invariants: each value owns its memory, and bytes() never exceeds the capacity. An entry is never
// wrong, because a process uses no place twice. Must not know: keys.
#pragma once

#include <cstdint>
// Debian 12's Abseil needs that header first.
#include <absl/container/flat_hash_map.h>

#include <array>
#include <atomic>
#include <deque>
#include <functional>
#include <optional>
#include <queue>
#include <utility>
#include <vector>

#include "base/bytes.hpp"
#include "storage/values/reference.hpp"

namespace raftbus {

class LiveValueCache {
public:
    static constexpr std::uint64_t kOverheadBytes = 128;  // The memory of an entry itself.

    // Drops values until the others fit.
    void resize(std::uint64_t capacity) {
        capacity_ = capacity;
        shrink_to(capacity);
    }
    bool admits(std::uint64_t value_bytes) const {
        return value_bytes + kOverheadBytes <= capacity_;
    }
    // Returns true if add() would drop no other value.
    bool has_room_for(std::uint64_t value_bytes) const {
        return bytes() - abandoned_bytes_ + value_bytes + kOverheadBytes <= capacity_;
    }
    // Drops other values if the cache is full. Does nothing unless admits() holds.
    void add(ValuePlace place, SharedBytes value) {
        if (!admits(value.size()) || shards_[shard_of(place)].contains(key_of(place))) return;
        const std::uint64_t needed = value.size() + kOverheadBytes;
        shrink_to(capacity_ - needed);
        shards_[shard_of(place)].emplace(key_of(place), store({place, std::move(value)}));
        set_bytes(bytes() + needed);
    }
    // Removes the value, and returns it if it was cached.
    std::optional<SharedBytes> take(ValuePlace place) {
        const std::optional<std::uint32_t> slot = slot_of(place);
        return slot ? std::optional(remove(*slot)) : std::nullopt;
    }
    // Removes the value, but frees it only when the memory is needed. A mass deletion would free
    // values all over the heap, and the allocator sorts such holes at a high cost.
    void abandon(ValuePlace place) {
        const auto entry = shards_[shard_of(place)].extract(key_of(place));
        if (!entry) return;
        abandoned_.push(entry.mapped());
        abandoned_bytes_ += slots_[entry.mapped()]->value.size() + kOverheadBytes;
    }
    std::optional<SharedBytes> find(ValuePlace place) const {
        const std::optional<std::uint32_t> slot = slot_of(place);
        return slot ? std::optional(slots_[*slot]->value) : std::nullopt;
    }

    bool empty() const { return bytes() == 0; }
    // Any thread may call this method.
    std::uint64_t bytes() const { return bytes_.load(std::memory_order_relaxed); }

private:
    struct Slot {
        ValuePlace place;
        SharedBytes value;
    };
    // A list looks up one place for each key, in random order, and a tree would miss the CPU's
    // cache at every level. One hash table would pause the main thread for too long when it grows.
    using Key = std::pair<FileNumber, std::uint32_t>;
    using Shard = absl::flat_hash_map<Key, std::uint32_t>;  // It is never iterated.
    static constexpr int kShardBits = 6;

    static Key key_of(ValuePlace place) { return {place.file, place.offset}; }
    static std::size_t shard_of(ValuePlace place) {
        constexpr std::uint64_t kFibonacci = 0x9e3779b97f4a7c15;
        return (place.file + place.offset) * kFibonacci >> (64 - kShardBits);
    }
    std::optional<std::uint32_t> slot_of(ValuePlace place) const {
        const Shard& shard = shards_[shard_of(place)];
        const auto found = shard.find(key_of(place));
        return found == shard.end() ? std::nullopt : std::optional(found->second);
    }

    // The victims are taken in turn from all slots, so every value stays for about equally long.
    void shrink_to(std::uint64_t limit) {
        for (; bytes() > limit && !abandoned_.empty(); abandoned_.pop())
            abandoned_bytes_ -= release(abandoned_.top()).size() + kOverheadBytes;
        for (; bytes() > limit; ++next_victim_) {
            if (next_victim_ >= slots_.size()) next_victim_ = 0;
            if (slots_[next_victim_]) remove(next_victim_);
        }
    }
    std::uint32_t store(Slot content) {
        if (free_slots_.empty()) {
            slots_.emplace_back(std::move(content));
            return static_cast<std::uint32_t>(slots_.size() - 1);
        }
        const std::uint32_t slot = free_slots_.back();
        free_slots_.pop_back();
        slots_[slot] = std::move(content);
        return slot;
    }
    SharedBytes remove(std::uint32_t slot) {
        const ValuePlace place = slots_[slot].value().place;
        shards_[shard_of(place)].erase(key_of(place));
        return release(slot);
    }
    SharedBytes release(std::uint32_t slot) {
        SharedBytes value = std::exchange(slots_[slot], std::nullopt).value().value;
        free_slots_.push_back(slot);
        set_bytes(bytes() - value.size() - kOverheadBytes);
        return value;
    }
    void set_bytes(std::uint64_t bytes) { bytes_.store(bytes, std::memory_order_relaxed); }

    std::array<Shard, 1 << kShardBits> shards_;  // They map each place to its slot.
    // There are as many slots as there ever were values at once.
    std::deque<std::optional<Slot>> slots_;
    std::vector<std::uint32_t> free_slots_;
    // No shard names these slots. The lowest goes first, because neighbouring slots tend to have
    // neighbouring memory.
    std::priority_queue<std::uint32_t, std::vector<std::uint32_t>, std::greater<>> abandoned_;
    std::uint64_t abandoned_bytes_ = 0;  // Their part of bytes().
    std::uint64_t capacity_ = 0;
    std::atomic<std::uint64_t> bytes_ = 0;  // Only the owner's thread changes it.
    std::uint32_t next_victim_ = 0;
};

}  // namespace raftbus
