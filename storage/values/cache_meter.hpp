// SPDX-License-Identifier: MPL-2.0
// cache_meter: counts the look-ups in a cache, for the metrics. Any thread may use it.
#pragma once

#include <atomic>
#include <cstdint>

namespace raftbus {

class CacheMeter {
public:
    void count_hits(std::uint64_t count) { hits_.fetch_add(count, std::memory_order_relaxed); }
    void count_misses(std::uint64_t count) { misses_.fetch_add(count, std::memory_order_relaxed); }

    std::uint64_t hits() const { return hits_.load(std::memory_order_relaxed); }
    std::uint64_t misses() const { return misses_.load(std::memory_order_relaxed); }

private:
    std::atomic<std::uint64_t> hits_ = 0, misses_ = 0;
};

}  // namespace raftbus
