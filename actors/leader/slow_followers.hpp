// SPDX-License-Identifier: MPL-2.0
// slow_followers: how far a leader compacts its log while a follower that works is behind. A few
// large values fill the tail that the log keeps anyway, and a snapshot would set that follower back
// even further. So the log waits for it, but only for some flushes. A value.
//
// Must not know: segments, snapshots.
#pragma once

#include <algorithm>
#include <array>
#include <map>
#include <utility>

#include "actors/leader/peer_progress.hpp"

namespace raftbus {

// Of one read from the disk for such a follower under a heavy load; otherwise 0. Storage reads once
// between two syncs, so the follower gains only if a read brings more than a sync adds.
constexpr std::uint64_t bytes_to_gain(std::uint64_t uncommitted_bytes) {
    constexpr std::uint64_t kHeavy = 64 << 10;
    constexpr std::uint64_t kMax = 6 << 20;  // one message, whose frames are limited
    return uncommitted_bytes < kHeavy ? 0 : std::min(4 * uncommitted_bytes, kMax);
}

class SlowFollowers {
public:
    static constexpr std::size_t kFlushesMax = 4;

    // Call it for each flush. Peers that were not heard since `heard_since`, or have acknowledged
    // nothing to this leader, are not waited for.
    LogIndex compact_to(LogIndex flushed, const std::map<NodeId, PeerProgress>& peers,
                        Moment heard_since) {
        const LogIndex at_least = std::exchange(earlier_[flushes_++ % kFlushesMax], flushed);
        LogIndex to = flushed;
        for (const auto& [node, peer] : peers)
            if (peer.connected && peer.heard() >= heard_since &&
                peer.match() >= std::max(at_least, LogIndex(1)))
                to = std::min(to, peer.match());
        return to;
    }

private:
    std::array<LogIndex, kFlushesMax> earlier_;  // a ring of the last flushes
    std::size_t flushes_ = 0;
};

}  // namespace raftbus
