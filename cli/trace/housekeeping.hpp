// SPDX-License-Identifier: MPL-2.0
// housekeeping: recognizes the trace events that occur in an idle, healthy cluster.
//
// They include the STATUS requests that clients send on their own, and that `trace` itself sends.
#pragma once

#include <set>

#include "messages/trace.hpp"

namespace raftbus::cli {

class Housekeeping {
public:
    // Events must come in order: a request's first mark comes before its reply.
    bool includes(const TraceEvent& event);

private:
    std::set<RequestId> polls_;  // STATUS and KEEPALIVE requests that have no reply yet
};

}  // namespace raftbus::cli
