// SPDX-License-Identifier: MPL-2.0
// clock: the nodes' clocks as one.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "messages/trace.hpp"

namespace raftbus::observe {

// Reads events' times on the reference node's wall clock. Each node is compared with a peer whose
// clock is already known, so a node need not have talked to the reference node. Its clock is
// corrected if a message seems to arrive before it was sent: it is shifted by half the difference
// between the fastest messages in each direction, as in NTP.
class TraceClock {
public:
    TraceClock(const std::vector<TraceEvent>& events, NodeId reference);

    // Converts a time that the node has read from its own clock.
    std::int64_t us(NodeId node, std::int64_t wall_us) const;
    std::int64_t us(const TraceEvent& event) const { return us(event.node, event.wall.value); }
    // True if messages have passed in both directions. Otherwise a delay between the two nodes
    // cannot be told from a difference of their clocks.
    bool compares(NodeId one, NodeId other) const;
    // The largest correction, as an absolute value.
    std::int64_t largest_shift_us() const;

private:
    std::optional<std::int64_t> fastest_us(NodeId from, NodeId to) const;
    bool add_node(bool needs_both_directions);

    // By sender and receiver: the shortest time that a message seemed to take.
    std::map<std::pair<NodeId, NodeId>, std::int64_t> fastest_us_;
    std::map<NodeId, std::int64_t> shifts_us_;  // to be subtracted
};

}  // namespace raftbus::observe
