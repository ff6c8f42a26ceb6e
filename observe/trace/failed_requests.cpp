// SPDX-License-Identifier: MPL-2.0
#include "observe/trace/failed_requests.hpp"

#include <algorithm>
#include <utility>

#include "observe/trace/names.hpp"

namespace raftbus::observe {

std::vector<TraceEvent> FailedRequests::add(const TraceEvent& event) {
    if (!event.request) return {};
    if (taken_ == kGenerationMax) {
        older_ = std::exchange(newer_, {});
        taken_ = 0;
    }
    ++taken_;
    CHECK(taken_ <= kGenerationMax);
    newer_[event.request].push_back(event);
    if (!is_reply(event)) return {};
    std::vector<TraceEvent> events;
    for (Generation* generation : {&older_, &newer_})
        if (auto held = generation->extract(event.request); held && !event.facts.error.empty())
            std::ranges::move(held.mapped(), std::back_inserter(events));
    return events;
}

}  // namespace raftbus::observe
