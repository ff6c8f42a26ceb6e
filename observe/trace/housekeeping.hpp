// SPDX-License-Identifier: MPL-2.0
// housekeeping: recognizes the trace events that occur in an idle, healthy cluster.
//
// They include the STATUS requests that clients send on their own, and that `trace` itself sends,
// and the replication of ticks, which a leader appends while any key or lease can expire.
#pragma once

#include <deque>
#include <set>
#include <utility>

#include "messages/trace.hpp"

namespace raftbus::observe {

class Housekeeping {
public:
    // Events must come in order: a request's first mark comes before its reply.
    bool includes(const TraceEvent& event);

private:
    bool serves_ticks(const TraceEvent& event) const;
    bool follow_replication(const TraceEvent& event);

    std::deque<MessageId> tick_messages_;  // the latest messages that served only ticks
    std::set<NodeId> ticking_;             // nodes whose latest Append stored only ticks
    std::set<RequestId> polls_;            // STATUS and KEEPALIVE requests that have no reply yet
};

}  // namespace raftbus::observe
