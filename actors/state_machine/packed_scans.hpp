// SPDX-License-Identifier: MPL-2.0
// packed_scans: decides which answers to scans leave the state machine as a PackedScan.
#pragma once

#include "messages/protocol/replies.hpp"

namespace raftbus {

// All values of the answers must have been read. Packing copies each value once more, which pays
// only for many items that are short.
inline void pack_long_scans(StateRead& reply) {
    constexpr std::size_t kItemsMin = 32, kItemBytesMax = 16 << 10;
    for (Answer& answer : reply.answers)
        if (const auto* scan = std::get_if<ScanAnswer>(&answer);
            scan != nullptr && scan->items.size() >= kItemsMin &&
            scan->bytes_read <= scan->items.size() * kItemBytesMax)
            answer = client::pack_scan(*scan);
}

}  // namespace raftbus
