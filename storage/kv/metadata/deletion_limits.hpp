// SPDX-License-Identifier: MPL-2.0
// deletion_limits: when a range deletion runs beside later commands. These limits never change a
// result.
#pragma once

#include <cstdint>

namespace raftbus {

struct DeletionLimits {
    // A deletion is large once it has deleted this many keys. The table then stores it as one
    // range, and it is detached from its batch when a turn ends.
    std::uint64_t detach_after_keys = 1'000;
    // Later commands wait once they and their change records take this much memory.
    std::uint64_t overtaking_bytes_max = 64 << 20;
};

}  // namespace raftbus
