// SPDX-License-Identifier: MPL-2.0
// past_marks: puts the marks that a node has kept among the events of its flight recorder.
#pragma once

#include <vector>

#include "base/value.hpp"
#include "messages/trace.hpp"

namespace raftbus::observe {

// Returns the marks in a node's answer to the question `marks`, from that steady time on.
std::vector<TraceEvent> marks_since(const Value& answer, std::int64_t begin_us);

// `events` are one node's answer to a query for the last `past_us`, and end with its Progress
// event. `answer` is that node's answer to the question `marks`. Inserts the marks of the same
// period, and renumbers the events. Returns false if the node has not kept all of those marks, or
// with `only_failures` all failures.
bool insert_past_marks(std::vector<TraceEvent>& events, const Value& answer, std::uint64_t past_us,
                       bool only_failures);

}  // namespace raftbus::observe
