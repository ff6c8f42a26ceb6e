// SPDX-License-Identifier: MPL-2.0
// slow_followers: how far a leader compacts its log while a follower that works is behind. A few
// large values fill the tail that the log keeps anyway, and a snapshot would set that follower back
// even further. So the log waits for it, as long as it loses no more than some flushes against its
// best. A value.
//
// Must not know: segments, snapshots.
#pragma once

#include <algorithm>
#include <deque>
#include <map>

#include "actors/replicator/leader/peer_progress.hpp"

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
        flushes_.push_back(flushed);
        if (flushes_.size() > kRememberedMax) flushes_.pop_front();
        std::erase_if(starts_, [&](const auto& one) { return !peers.contains(one.first); });
        LogIndex to = flushed;
        for (const auto& [node, peer] : peers) {
            Start& start = starts_[node];
            const LogIndex has = std::max(peer.match(), start.snapshot);
            const std::size_t lag = flushes_after(has);
            start.least_lag = std::min(start.least_lag, lag);
            const bool waited_for = lag <= start.least_lag + kFlushesMax && lag < kRememberedMax;
            if (peer.connected && peer.heard() >= heard_since && has && waited_for)
                to = std::min(to, has);
        }
        return to;
    }
    // The peer continues after a snapshot, however far the log has moved on meanwhile.
    void installed(NodeId peer, LogIndex last) { starts_[peer] = {last, flushes_after(last)}; }

private:
    static constexpr std::size_t kRememberedMax = 16'384;
    struct Start {
        LogIndex snapshot;
        std::size_t least_lag = 0;  // in flushes, since then
        RAFTBUS_STATE(snapshot, least_lag);
    };

    std::size_t flushes_after(LogIndex index) const {
        return static_cast<std::size_t>(flushes_.end() - std::ranges::upper_bound(flushes_, index));
    }

    std::deque<LogIndex> flushes_;  // the last ones, ascending
    std::map<NodeId, Start> starts_;
    RAFTBUS_STATE(flushes_, starts_);
};

}  // namespace raftbus
