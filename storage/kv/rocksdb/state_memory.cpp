// SPDX-License-Identifier: MPL-2.0
#include "storage/kv/rocksdb/state_memory.hpp"

#include <rocksdb/cache.h>
#include <rocksdb/statistics.h>
#if __has_include(<rocksdb/advanced_cache.h>)
#include <rocksdb/advanced_cache.h>  // This header defines the class Cache from RocksDB 8 on.
#endif

#include <algorithm>

namespace raftbus {
namespace {

// The capacity changes in steps, so that few batches have to lock the cache.
constexpr std::uint64_t kCapacityStep = 1 << 20;

std::uint64_t capacity_beside(std::uint64_t taken, std::uint64_t all) {
    const std::uint64_t left = all - std::min(all, taken / kCapacityStep * kCapacityStep);
    return std::max(left, StateMemory::kCacheBytesMin);
}

std::shared_ptr<rocksdb::Cache> make_block_cache(std::uint64_t capacity) {
    rocksdb::LRUCacheOptions options;
    options.capacity = capacity;
    // Several shards let threads read in parallel. Each must still hold a block with a large value.
    options.num_shard_bits = 2;
    // Indexes and filters may fill this part of the cache before data blocks can evict them.
    options.high_pri_pool_ratio = 0.8;
    return rocksdb::NewLRUCache(options);
}

template <class From, class To, class Copy>
void copy_usage(const From& from, To& to, Copy copy) {
    copy(from.leases, to.leases);
    copy(from.sessions, to.sessions);
    copy(from.expiries, to.expiries);
    copy(from.history, to.history);
    copy(from.outcome_notes, to.outcome_notes);
    copy(from.value_index, to.value_index);
    copy(from.records, to.records);
    copy(from.records_capacity, to.records_capacity);
    copy(from.borrowed_by_values, to.borrowed_by_values);
    copy(from.changes, to.changes);
}

}  // namespace

// RocksDB's own statistics would update many more counters for each read.
class StateMemory::Counter final : public rocksdb::Statistics {
public:
    Counter() { set_stats_level(rocksdb::StatsLevel::kExceptHistogramOrTimers); }

    void recordTick(std::uint32_t ticker, std::uint64_t count) override {
        if (ticker == rocksdb::BLOCK_CACHE_DATA_HIT) meters.data.count_hits(count);
        if (ticker == rocksdb::BLOCK_CACHE_DATA_MISS) meters.data.count_misses(count);
        if (ticker == rocksdb::BLOCK_CACHE_INDEX_HIT) meters.index.count_hits(count);
        if (ticker == rocksdb::BLOCK_CACHE_INDEX_MISS) meters.index.count_misses(count);
        if (ticker == rocksdb::BLOCK_CACHE_FILTER_HIT) meters.filter.count_hits(count);
        if (ticker == rocksdb::BLOCK_CACHE_FILTER_MISS) meters.filter.count_misses(count);
    }

    // RocksDB calls these methods only to print or store statistics, which the state turns off.
    std::uint64_t getTickerCount(std::uint32_t) const override { return 0; }
    std::uint64_t getAndResetTickerCount(std::uint32_t) override { return 0; }
    void setTickerCount(std::uint32_t, std::uint64_t) override {}
    void histogramData(std::uint32_t, rocksdb::HistogramData* data) const override { *data = {}; }
    void recordInHistogram(std::uint32_t, std::uint64_t) override {}
    bool HistEnabledForType(std::uint32_t) const override { return false; }

    BlockMeters meters;
};

StateMemory::StateMemory(std::uint64_t bytes)
    : bytes_(bytes),
      capacity_(capacity_beside(0, bytes)),
      cache_(make_block_cache(cache_capacity())),
      counter_(std::make_shared<Counter>()) {}

void StateMemory::resize(const StateUsage& usage) {
    copy_usage(usage, usage_,
               [](std::uint64_t from, auto& to) { to.store(from, std::memory_order_relaxed); });
    const std::uint64_t taken = usage.leases + usage.sessions + usage.expiries + usage.history +
                                usage.outcome_notes + usage.value_index + usage.records_capacity +
                                usage.borrowed_by_values;
    const std::uint64_t capacity = capacity_beside(taken, bytes_);
    if (capacity == cache_capacity()) return;
    capacity_.store(capacity, std::memory_order_relaxed);
    cache_->SetCapacity(capacity);
}

StateUsage StateMemory::usage() const {
    StateUsage usage;
    copy_usage(usage_, usage, [](const auto& from, std::uint64_t& to) {
        to = from.load(std::memory_order_relaxed);
    });
    return usage;
}

std::uint64_t StateMemory::cache_bytes() const {
    return cache_->GetUsage();
}

const BlockMeters& StateMemory::meters() const {
    return counter_->meters;
}

std::shared_ptr<rocksdb::Statistics> StateMemory::statistics() const {
    return counter_;
}

}  // namespace raftbus
