// SPDX-License-Identifier: MPL-2.0
#include "observe/trace/past_marks.hpp"

#include <algorithm>

namespace raftbus::observe {
namespace {

// All events of one turn have the same time. A mark follows the message that began its turn, and
// precedes the messages that the turn has sent.
bool mark_precedes(const TraceEvent& mark, const TraceEvent& event) {
    return mark.steady_us < event.steady_us ||
           (mark.steady_us == event.steady_us && event.kind == TraceKind::sent);
}

}  // namespace

std::vector<TraceEvent> marks_since(const Value& answer, std::int64_t begin_us) {
    std::vector<TraceEvent> marks;
    for (const Value& encoded : answer["marks"].list())
        if (auto mark = decode_trace(encoded.text()); mark && mark->steady_us >= begin_us)
            marks.push_back(std::move(*mark));
    return marks;
}

bool insert_past_marks(std::vector<TraceEvent>& events, const Value& answer, std::uint64_t past_us,
                       bool only_failures) {
    CHECK(!events.empty() && events.back().type == kTraceProgress);
    const std::int64_t begin_us =
        events.back().steady_us - static_cast<std::int64_t>(std::min(past_us, kIndexEnd));
    std::vector<TraceEvent> marks = marks_since(answer, begin_us);

    std::vector<TraceEvent> all;
    auto mark = marks.begin();
    for (TraceEvent& event : events) {
        for (; mark != marks.end() && mark_precedes(*mark, event); ++mark) {
            mark->sequence = event.sequence + (mark - marks.begin());
            mark->wall = WallTime(event.wall.value - (event.steady_us - mark->steady_us));
            all.push_back(std::move(*mark));
        }
        event.sequence += mark - marks.begin();
        all.push_back(std::move(event));
    }
    events = std::move(all);
    const auto complete_since_us = static_cast<std::int64_t>(
        answer[only_failures ? "failures_complete_since_us" : "complete_since_us"].number());
    return complete_since_us <= std::max<std::int64_t>(begin_us, 0);
}

}  // namespace raftbus::observe
