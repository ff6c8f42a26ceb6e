// SPDX-License-Identifier: MPL-2.0
// write_cost: what a write, or a set of writes, asks of the cluster. A value.
#pragma once

#include <cstdint>

#include "base/fields.hpp"

namespace raftbus {

struct WriteCost {
    std::uint64_t bytes = 0;  // The links and the disks have to take these bytes.
    // These steps are small to send, but read a value, such as an APPEND. The size of a value
    // bounds the time of each.
    std::uint64_t lookups = 0;
    // These steps can take any time: a walk over a range of keys, or a command of a user's machine.
    std::uint64_t walks = 0;
    std::uint64_t small_bytes = 0;  // This part of `bytes` belongs to small writes.
    std::uint64_t lock_renewals = 0;

    void operator+=(const WriteCost& other) {
        bytes += other.bytes;
        lookups += other.lookups;
        walks += other.walks;
        small_bytes += other.small_bytes;
        lock_renewals += other.lock_renewals;
    }
    void operator-=(const WriteCost& other) {
        bytes -= other.bytes;
        lookups -= other.lookups;
        walks -= other.walks;
        small_bytes -= other.small_bytes;
        lock_renewals -= other.lock_renewals;
    }
    RAFTBUS_STATE(bytes, lookups, walks, small_bytes, lock_renewals);
};

}  // namespace raftbus
