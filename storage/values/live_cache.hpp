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

#include <absl/container/btree_set.h>

#include <atomic>
#include <deque>
#include <optional>
#include <tuple>
#include <utility>
#include <vector>

#include "messages/bytes.hpp"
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
        return bytes() + value_bytes + kOverheadBytes <= capacity_;
    }
    // Drops other values if the cache is full. Does nothing unless admits() holds.
    void add(ValuePlace place, SharedBytes value) {
        if (!admits(value.size()) || entries_.contains(entry_at(place))) return;
        const std::uint64_t needed = value.size() + kOverheadBytes;
        shrink_to(capacity_ - needed);
        entries_.insert({place.file, place.offset, store(std::move(value))});
        set_bytes(bytes() + needed);
    }
    // Removes the value, and returns it if it was cached.
    std::optional<SharedBytes> take(ValuePlace place) {
        const auto found = entries_.find(entry_at(place));
        if (found == entries_.end()) return std::nullopt;
        return remove(found);
    }
    std::optional<SharedBytes> find(ValuePlace place) const {
        const auto found = entries_.find(entry_at(place));
        if (found == entries_.end()) return std::nullopt;
        return slots_[found->slot];
    }

    bool empty() const { return entries_.empty(); }
    // Any thread may call this method.
    std::uint64_t bytes() const { return bytes_.load(std::memory_order_relaxed); }

private:
    // A list looks up one entry for each key, in random places. With the values outside the tree,
    // the tree is small enough to stay in the CPU's cache.
    struct Entry {
        FileNumber file = 0;
        std::uint32_t offset = 0;
        std::uint32_t slot = 0;  // The value's position in slots_.
        bool operator<(const Entry& other) const {
            return std::tie(file, offset) < std::tie(other.file, other.offset);
        }
    };
    using Entries = absl::btree_set<Entry>;
    static Entry entry_at(ValuePlace place) { return {place.file, place.offset}; }

    // The victims are taken in turn from all places, so every value stays for about equally long.
    void shrink_to(std::uint64_t limit) {
        while (bytes() > limit) {
            auto victim = entries_.upper_bound(last_victim_);
            if (victim == entries_.end()) victim = entries_.begin();
            last_victim_ = *victim;
            remove(victim);
        }
    }
    std::uint32_t store(SharedBytes value) {
        if (free_slots_.empty()) {
            slots_.push_back(std::move(value));
            return static_cast<std::uint32_t>(slots_.size() - 1);
        }
        const std::uint32_t slot = free_slots_.back();
        free_slots_.pop_back();
        slots_[slot] = std::move(value);
        return slot;
    }
    SharedBytes remove(Entries::iterator entry) {
        SharedBytes value = std::exchange(slots_[entry->slot], {});
        free_slots_.push_back(entry->slot);
        entries_.erase(entry);
        set_bytes(bytes() - value.size() - kOverheadBytes);
        return value;
    }
    void set_bytes(std::uint64_t bytes) { bytes_.store(bytes, std::memory_order_relaxed); }

    Entries entries_;
    std::deque<SharedBytes> slots_;  // There are as many slots as there ever were values at once.
    std::vector<std::uint32_t> free_slots_;
    std::uint64_t capacity_ = 0;
    std::atomic<std::uint64_t> bytes_ = 0;  // Only the owner's thread changes it.
    Entry last_victim_;
};

}  // namespace raftbus
