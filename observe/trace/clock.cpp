// SPDX-License-Identifier: MPL-2.0
#include "observe/trace/clock.hpp"

#include <algorithm>
#include <cstdlib>
#include <ranges>

namespace raftbus::observe {
namespace {

// Without a message in the other direction, a longer delay counts as a difference of the clocks.
constexpr std::int64_t kOneWayDelayMaxUs = 100'000;

// Returns by how much a node's clock is ahead of its peer's. At least one time is known.
std::int64_t shift_from(std::optional<std::int64_t> there, std::optional<std::int64_t> back) {
    if (there && back) return *there >= 0 && *back >= 0 ? 0 : (*there - *back) / 2;
    const std::int64_t delay = there ? *there : *back;
    if (delay >= 0 && delay <= kOneWayDelayMaxUs) return 0;
    return there ? delay : -delay;
}

}  // namespace

TraceClock::TraceClock(const std::vector<TraceEvent>& events, NodeId reference)
    : shifts_us_{{reference, 0}} {
    std::map<MessageId, std::int64_t> sent;
    for (const TraceEvent& event : events) {
        if (event.kind == TraceKind::sent) sent[event.message] = event.wall.value;
    }
    for (const TraceEvent& event : events) {
        const NodeId from = event.message.sender.node;
        if (event.kind != TraceKind::handled || from == event.node) continue;
        const auto sending = sent.find(event.message);
        const std::int64_t took =
            sending == sent.end() ? event.took_us : event.wall.value - sending->second;
        if (took == kTookUnknown) continue;
        std::int64_t& least = fastest_us_.try_emplace({from, event.node}, took).first->second;
        least = std::min(least, took);
    }
    while (add_node(/*needs_both_directions=*/true) || add_node(/*needs_both_directions=*/false)) {
    }
}

// Finds the shift of one more node, from its messages with a node whose shift is known.
bool TraceClock::add_node(bool needs_both_directions) {
    for (const auto& [from, to] : std::views::keys(fastest_us_)) {
        if (shifts_us_.contains(from) == shifts_us_.contains(to)) continue;
        if (needs_both_directions && !compares(from, to)) continue;
        const NodeId known = shifts_us_.contains(from) ? from : to;
        const NodeId added = known == from ? to : from;
        shifts_us_[added] =
            shifts_us_.at(known) + shift_from(fastest_us(known, added), fastest_us(added, known));
        return true;
    }
    return false;
}

std::optional<std::int64_t> TraceClock::fastest_us(NodeId from, NodeId to) const {
    const auto found = fastest_us_.find({from, to});
    return found == fastest_us_.end() ? std::nullopt : std::optional(found->second);
}

bool TraceClock::compares(NodeId one, NodeId other) const {
    return fastest_us(one, other) && fastest_us(other, one);
}

std::int64_t TraceClock::us(NodeId node, std::int64_t wall_us) const {
    const auto shift = shifts_us_.find(node);
    return wall_us - (shift == shifts_us_.end() ? 0 : shift->second);
}

std::int64_t TraceClock::largest_shift_us() const {
    std::int64_t largest = 0;
    for (const auto& [node, shift] : shifts_us_) largest = std::max(largest, std::abs(shift));
    return largest;
}

}  // namespace raftbus::observe
