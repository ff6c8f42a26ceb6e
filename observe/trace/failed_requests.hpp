// SPDX-License-Identifier: MPL-2.0
// failed_requests: selects the events of the requests that end in an error, for `trace --errors`.
#pragma once

#include <map>
#include <vector>

#include "messages/trace.hpp"

namespace raftbus::observe {

// Holds the events of each request until its reply shows whether it has failed.
//
// Invariant: each generation has taken at most kGenerationMax events. A request that outlasts two
// generations loses its first steps, but its failure is still returned.
class FailedRequests {
public:
    // Returns all events of a request, with the reply last, if this event is its failure.
    std::vector<TraceEvent> add(const TraceEvent& event);

private:
    static constexpr std::size_t kGenerationMax = 100'000;
    using Generation = std::map<RequestId, std::vector<TraceEvent>>;
    Generation newer_, older_;
    std::size_t taken_ = 0;  // The number of events that newer_ has taken.
};

}  // namespace raftbus::observe
