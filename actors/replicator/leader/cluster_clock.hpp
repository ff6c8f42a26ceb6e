// SPDX-License-Identifier: MPL-2.0
// cluster_clock: the time that a leader gives its entries. The state knows no other time. It
// continues from the time that the last leader had reached (RaftLog::cluster_time), at the pace of
// the leader's steady clock. So nothing expires early when a wall clock jumps or is an hour ahead,
// and time does not pass while there is no leader. A value.
#pragma once

#include <algorithm>

#include "base/check.hpp"
#include "base/fields.hpp"
#include "base/types.hpp"

namespace raftbus {

class ClusterClock {
public:
    // Shows `newest` at the moment `now`. In a new cluster (0) it begins with the wall clock.
    ClusterClock(WallTime newest, WallTime wall, Moment now)
        : begin_(newest ? newest : std::max(wall, WallTime(1))), since_(now) {}

    WallTime at(Moment now) const {
        CHECK(now >= since_, "moments never go back");
        return WallTime(begin_.value + (now - since_).count());
    }

private:
    WallTime begin_;
    Moment since_;
    RAFTBUS_STATE(begin_, since_);
};

}  // namespace raftbus
