// SPDX-License-Identifier: MPL-2.0
// tick_schedule: when a leader appends a tick, an entry that carries only the time. A value.
//
// Owns: when the last tick was appended. Must not know: whether the leader can append.
#pragma once

#include <optional>

#include "actors/replicator/raft_log.hpp"

namespace raftbus {

class TickSchedule {
public:
    // Expiry must not wait until somebody writes: an entry that carries the time is enough, applied
    // or not. `time` is the cluster's.
    bool expiry_needs_one(const RaftLog& log, WallTime time, Moment now) const {
        const bool soon = appended_at_ && now - *appended_at_ < kTickEvery && !log.overdue() &&
                          !log.tick_fell_short(index_, time_);
        return log.awaits(time) && !soon;
    }
    // True if the log's time would be too old at the next heartbeat.
    static bool clock_needs_one(const RaftLog& log, WallTime time, Duration heartbeat) {
        const Duration age(time.value - log.newest_time().value);
        return log.something_expires() && age + heartbeat >= kLoggedTimeAgeMax;
    }
    void appended(Moment now, LogIndex index, WallTime time) {
        appended_at_ = now;
        index_ = index;
        time_ = time;
    }

private:
    // Ticks are at least this far apart, however many keys expire one after the other.
    static constexpr Duration kTickEvery = 500ms;
    // While something can expire, the log's newest time is at most this old. Nodes that restart
    // know no other time, so leases last that much longer.
    static constexpr Duration kLoggedTimeAgeMax = 900ms;

    std::optional<Moment> appended_at_;
    LogIndex index_;  // The index and the time of the last tick.
    WallTime time_;
    RAFTBUS_STATE(appended_at_, index_, time_);
};

}  // namespace raftbus
