// SPDX-License-Identifier: MPL-2.0
#include "observe/trace/merge.hpp"

namespace raftbus::observe {
namespace {
// A number far below the others comes from a new process, and is not a late event.
constexpr std::uint64_t kLate = 1000;
}  // namespace

void TraceMerge::add(TraceEvent event, Clock::time_point arrived) {
    if (event.kind == TraceKind::sent) sent_held_.insert(event.message);
    auto& held = streams_[event.node].held;
    auto at = held.end();
    while (at != held.begin()) {
        const std::uint64_t before = std::prev(at)->event.sequence;
        if (before <= event.sequence || before - event.sequence > kLate) break;
        --at;
    }
    held.insert(at, {std::move(event), arrived});
}

std::vector<OrderedEvent> TraceMerge::take_ready(Clock::time_point now) {
    std::vector<OrderedEvent> ordered;
    for (Stream* next = next_stream(); next != nullptr; next = next_stream()) {
        if (next->held.front().arrived + window_ > now) break;
        ordered.push_back(take_from(*next));
    }
    return ordered;
}

// The stream whose first event comes next: the earliest by the clock among those that wait for no
// other event. If all of them wait, a node has restarted and reused numbers: then only the clock
// decides.
TraceMerge::Stream* TraceMerge::next_stream() {
    Stream* free = nullptr;
    Stream* any = nullptr;
    const auto earlier = [](const Stream* a, const Stream* b) {
        return b == nullptr || a->held.front().event.wall < b->held.front().event.wall;
    };
    for (auto& [node, stream] : streams_) {
        if (stream.held.empty()) continue;
        if (earlier(&stream, any)) any = &stream;
        if (!waits_for_its_sending(stream.held.front().event) && earlier(&stream, free))
            free = &stream;
    }
    return free != nullptr ? free : any;
}

bool TraceMerge::waits_for_its_sending(const TraceEvent& event) const {
    return event.kind == TraceKind::handled && sent_held_.contains(event.message);
}

OrderedEvent TraceMerge::take_from(Stream& stream) {
    OrderedEvent ordered{std::move(stream.held.front().event)};
    stream.held.pop_front();
    const TraceEvent& event = ordered.event;
    if (event.kind == TraceKind::sent) sent_held_.erase(sent_held_.find(event.message));
    const bool known = stream.last_taken != 0 && event.sequence > stream.last_taken;
    if (known) ordered.lost_before = event.sequence - stream.last_taken - 1;
    const bool late = event.sequence > 1 && event.sequence < stream.last_taken &&
                      stream.last_taken - event.sequence <= kLate;
    if (!late) stream.last_taken = event.sequence;
    return ordered;
}

}  // namespace raftbus::observe
