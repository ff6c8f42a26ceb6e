// SPDX-License-Identifier: MPL-2.0
// options: the sizes and rates that govern large values (large_values.hpp).
#pragma once

#include <algorithm>
#include <cstdint>

namespace raftbus {

struct LargeValueOptions {
    std::uint64_t threshold = 1 << 10;  // bytes from which on a value stays in the log; 0: never
    std::uint64_t cache_bytes = 32 << 20;
    // Of memory. Beyond it, the values of further keys are stored like small ones.
    std::uint64_t index_bytes_max = 64 << 20;
    std::uint64_t file_bytes = 8 << 20;  // of what a collection or a snapshot writes as one file
    // Garbage that may wait while much is written, however little is live: most of the values next
    // to it are about to be overwritten, too.
    std::uint64_t slack_bytes = 256 << 20;
    // Bytes per second that collections may copy, in addition to twice what clients write.
    std::uint64_t collect_rate = 64 << 20;

    // The cache of live values may use the memory that the record cache does not need.
    bool cache_grows = false;

    // A node with small segments and flushes has a small disk.
    void fit(std::uint64_t segment_bytes, std::uint64_t flush_bytes) {
        file_bytes = std::min(file_bytes, segment_bytes);
        slack_bytes = std::min(slack_bytes, 6 * std::min(flush_bytes, slack_bytes));
    }
};

}  // namespace raftbus
