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

#include <absl/container/btree_map.h>

#include <atomic>
#include <optional>
#include <utility>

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
    // Drops other values if the cache is full. Does nothing unless admits() holds.
    void add(ValuePlace place, SharedBytes value) {
        if (!admits(value.size()) || values_.contains(place)) return;
        const std::uint64_t needed = value.size() + kOverheadBytes;
        shrink_to(capacity_ - needed);
        values_.emplace(place, std::move(value));
        set_bytes(bytes() + needed);
    }
    // Removes the value, and returns it if it was cached.
    std::optional<SharedBytes> take(ValuePlace place) {
        const auto found = values_.find(place);
        if (found == values_.end()) return std::nullopt;
        return remove(found);
    }
    std::optional<SharedBytes> find(ValuePlace place) const {
        const auto found = values_.find(place);
        if (found == values_.end()) return std::nullopt;
        return found->second;
    }

    bool empty() const { return values_.empty(); }
    // Any thread may call this method.
    std::uint64_t bytes() const { return bytes_.load(std::memory_order_relaxed); }

private:
    using Values = absl::btree_map<ValuePlace, SharedBytes>;

    // The victims are taken in turn from all places, so every value stays for about equally long.
    void shrink_to(std::uint64_t limit) {
        while (bytes() > limit) {
            auto victim = values_.upper_bound(last_victim_);
            if (victim == values_.end()) victim = values_.begin();
            last_victim_ = victim->first;
            remove(victim);
        }
    }
    SharedBytes remove(Values::iterator entry) {
        SharedBytes value = std::move(entry->second);
        values_.erase(entry);
        set_bytes(bytes() - value.size() - kOverheadBytes);
        return value;
    }
    void set_bytes(std::uint64_t bytes) { bytes_.store(bytes, std::memory_order_relaxed); }

    Values values_;
    std::uint64_t capacity_ = 0;
    std::atomic<std::uint64_t> bytes_ = 0;  // Only the owner's thread changes it.
    ValuePlace last_victim_;
};

}  // namespace raftbus
