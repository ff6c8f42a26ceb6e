// SPDX-License-Identifier: MPL-2.0
// service_time: decides whether a request that has waited in a queue is too late at its turn.
//
// Under overload, a request that begins just before its deadline would only waste work, and leave
// its outcome unknown. So it is refused if less than a sixteenth of its timeout is left, or less
// than twice the time that recent requests have needed.
//
// Invariants: a request that has waited for under a quarter of its timeout is never too late. One
// stall is only one measurement, and the shorter of two counts. Must not know: what requests do.
#pragma once

#include <algorithm>
#include <utility>

#include "base/check.hpp"
#include "base/fields.hpp"
#include "base/types.hpp"

namespace raftbus {

class ServiceTime {
public:
    // Notes a request that has left the queue at `began`, and is finished now.
    void served(Moment began, Moment now) {
        CHECK(began <= now);
        if (began < measured_at_) return;  // It has shared its time with the last measurement.
        previous_ = std::exchange(last_, now - began);
        measured_at_ = now;
    }

    Duration recent() const { return std::min(last_, previous_); }

    bool too_late(Moment arrived, Moment deadline, Moment now) const {
        return lacks(2 * recent(), arrived, deadline, now);
    }
    // Applies the same bounds to another estimate of the time that a request needs.
    static bool lacks(Duration needed, Moment arrived, Moment deadline, Moment now) {
        const Duration timeout = std::max(deadline - arrived, Duration::zero());
        return deadline - now < std::clamp(needed, timeout / 16, timeout * 3 / 4);
    }

private:
    Duration last_{}, previous_{};
    Moment measured_at_;
    RAFTBUS_STATE(last_, previous_, measured_at_);
};

}  // namespace raftbus
