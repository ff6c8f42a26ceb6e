// SPDX-License-Identifier: MPL-2.0
// state_memory: the memory that the block cache shares with the parts of the state that are always
// in memory.
//
// Leases, sessions and expiries are replicated, so a node cannot limit them to suit its memory. The
// block cache therefore shrinks when those parts grow, and grows again when they shrink.
//
// Owns: the block cache, its capacity and its meters. Must not know: what the blocks contain.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>

#include "storage/values/cache_meter.hpp"

namespace rocksdb {
class Cache;
class Statistics;
}  // namespace rocksdb

namespace raftbus {

// Approximate bytes of memory.
template <class Bytes>
struct StateUsageOf {
    // These parts take their memory from the block cache.
    Bytes leases{}, sessions{}, expiries{}, history{}, outcome_notes{}, value_index{};
    // The block cache also leaves room for the capacity of the record cache.
    Bytes records{}, records_capacity{};
    Bytes borrowed_by_values{};  // The cache of large values exceeds its own size by this much.
    // The changes since the last flush began have a limit of their own, and are only reported.
    Bytes changes{};
};
using StateUsage = StateUsageOf<std::uint64_t>;

struct BlockMeters {
    CacheMeter data, index, filter;
};

// Only one thread may call resize(). Any thread may call the other methods.
class StateMemory {
public:
    // The block cache keeps this capacity however large the other parts become, so that indexes and
    // filters are not read again for each key.
    static constexpr std::uint64_t kCacheBytesMin = 16 << 20;

    explicit StateMemory(std::uint64_t bytes);

    // Gives the block cache what the other parts leave. A smaller cache evicts blocks at once.
    void resize(const StateUsage& usage);

    StateUsage usage() const;
    std::uint64_t cache_capacity() const { return capacity_.load(std::memory_order_relaxed); }
    std::uint64_t cache_bytes() const;
    const BlockMeters& meters() const;

    // RocksDB's options need these two objects.
    const std::shared_ptr<rocksdb::Cache>& cache() const { return cache_; }
    std::shared_ptr<rocksdb::Statistics> statistics() const;

private:
    class Counter;

    const std::uint64_t bytes_;
    std::atomic<std::uint64_t> capacity_;
    StateUsageOf<std::atomic<std::uint64_t>> usage_;
    const std::shared_ptr<rocksdb::Cache> cache_;
    const std::shared_ptr<Counter> counter_;
};

}  // namespace raftbus
