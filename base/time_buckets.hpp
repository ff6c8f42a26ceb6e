// SPDX-License-Identifier: MPL-2.0
// time_buckets: durations, counted in buckets that double from 16 µs to 8.4 s. A value.
#pragma once

#include <algorithm>
#include <bit>
#include <vector>

#include "base/fields.hpp"
#include "base/types.hpp"

namespace raftbus {

struct TimeBuckets {
    static constexpr std::size_t kBuckets = 21;  // the last one has no upper bound
    static constexpr Duration upper_bound(std::size_t bucket) { return Duration(16 << bucket); }
    static constexpr std::size_t bucket_of(std::uint64_t us) {
        return std::min<std::size_t>(std::bit_width((us ? us - 1 : 0) / 16), kBuckets - 1);
    }
    // A clock that was set back makes durations negative; they count as 0.
    static constexpr std::uint64_t us_of(Duration took) {
        return static_cast<std::uint64_t>(std::max(took, Duration(0)).count());
    }

    void add(Duration took) {
        if (counts.empty()) counts.resize(kBuckets);
        ++counts[bucket_of(us_of(took))];
        sum_us += us_of(took);
    }

    std::vector<std::uint64_t> counts;  // of each bucket alone; empty: nothing was added
    std::uint64_t sum_us = 0;
    RAFTBUS_FIELDS(TimeBuckets, counts, sum_us);
};

static_assert(TimeBuckets::bucket_of(16) == 0 && TimeBuckets::bucket_of(17) == 1 &&
                  TimeBuckets::bucket_of(32) == 1 && TimeBuckets::bucket_of(33) == 2,
              "a bucket includes its upper bound");

}  // namespace raftbus
