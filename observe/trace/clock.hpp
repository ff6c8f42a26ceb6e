// SPDX-License-Identifier: MPL-2.0
// clock: the nodes' clocks as one.
#pragma once

#include <cstdint>
#include <map>
#include <vector>

#include "messages/trace.hpp"

namespace raftbus::observe {

// Reads events' times on the reference node's wall clock. Another node's clock is corrected only if
// a message seems to arrive before it was sent: it is shifted by half the difference between the
// fastest messages in each direction, as in NTP.
class TraceClock {
public:
    TraceClock(const std::vector<TraceEvent>& events, NodeId reference);

    std::int64_t us(const TraceEvent& event) const;
    // The largest correction, as an absolute value.
    std::int64_t largest_shift_us() const;

private:
    std::map<NodeId, std::int64_t> shifts_us_;  // to be subtracted
};

}  // namespace raftbus::observe
