// SPDX-License-Identifier: MPL-2.0
// time_limit: how long a call may take, with all its attempts.
#pragma once

#include "base/os/clock.hpp"

namespace raftbus::v1::detail {

struct TimeLimit {
    // A plain duration is an exact limit.
    template <class Rep, class Period>
    TimeLimit(std::chrono::duration<Rep, Period> time, bool outlasts_failover = false)
        : time(time), outlasts_failover(outlasts_failover) {}

    Duration time;
    // True for a default that the user has not chosen: the limit then grows to
    // Nodes::failover_wait(), so that a call survives the loss of the leader.
    bool outlasts_failover;
};

}  // namespace raftbus::v1::detail
