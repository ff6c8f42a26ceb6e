// SPDX-License-Identifier: MPL-2.0
#include "bus/flight_recorder.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "messages/text.hpp"

namespace raftbus {
namespace {

// An address takes the low 40 bits of a word.
constexpr int kAddressBits = 40;
constexpr std::uint64_t kAddressMask = (std::uint64_t(1) << kAddressBits) - 1;
constexpr int kKindShift = kAddressBits + 8;
constexpr int kRefusalShift = kKindShift + 8;
// The numbers of a cause and of a request take 48 bits; the request's node takes the rest of both.
constexpr int kNumberBits = 48;
constexpr std::uint64_t kNumberMask = (std::uint64_t(1) << kNumberBits) - 1;

std::uint64_t pack(const Address& a) {
    return std::uint64_t(a.node.value) << 8 | std::uint8_t(a.actor);
}
Address unpack(std::uint64_t word) {
    word &= kAddressMask;
    return {NodeId(static_cast<std::uint32_t>(word >> 8)), static_cast<ActorName>(word & 0xff)};
}

// Returns the message's name, and the fields that the recorder keeps.
std::string message_text(const FlightEvent& event) {
    std::string text(name_of(event.type));
    if (event.term) text += fmt::format(" term={}", event.term.value);
    if (event.refusal != VoteRefusal::none)
        text += fmt::format(" granted=no why={}", to_string(event.refusal));
    return text;
}

}  // namespace

void FlightRecorder::record(const FlightEvent& e) {
    const std::uint64_t n = count_.load(std::memory_order_relaxed);
    Slot& slot = (*slots_)[n % kEvents];
    const std::array<std::uint64_t, kWords> words = {
        static_cast<std::uint64_t>(e.when.time_since_epoch().count()),
        pack(e.other) | std::uint64_t(e.actor) << kAddressBits |
            std::uint64_t(e.kind) << kKindShift | std::uint64_t(e.refusal) << kRefusalShift,
        pack(e.cause.sender) | std::uint64_t(e.type) << kAddressBits,
        e.term.value,
        e.number,
        (e.cause.number & kNumberMask) | std::uint64_t(e.request.node.value >> 16) << kNumberBits,
        (e.request.number & kNumberMask) | std::uint64_t(e.request.node.value) << kNumberBits};
    slot.stamp.store(2 * n + 1, std::memory_order_relaxed);
    // Release: a reader that sees a new word sees the odd stamp, too.
    for (std::size_t i = 0; i < kWords; ++i)
        slot.words[i].store(words[i], std::memory_order_release);
    slot.stamp.store(2 * n + 2, std::memory_order_release);
    count_.store(n + 1, std::memory_order_release);
}

std::optional<FlightEvent> FlightRecorder::read(std::uint64_t n) const {
    const Slot& slot = (*slots_)[n % kEvents];
    if (slot.stamp.load(std::memory_order_acquire) != 2 * n + 2) return std::nullopt;
    std::array<std::uint64_t, kWords> words{};
    for (std::size_t i = 0; i < kWords; ++i)
        words[i] = slot.words[i].load(std::memory_order_acquire);
    if (slot.stamp.load(std::memory_order_relaxed) != 2 * n + 2) return std::nullopt;

    FlightEvent e;
    e.when = Moment(Duration(static_cast<std::int64_t>(words[0])));
    e.kind = static_cast<FlightKind>(words[1] >> kKindShift & 0xff);
    e.refusal = static_cast<VoteRefusal>(words[1] >> kRefusalShift);
    e.actor = static_cast<ActorName>(words[1] >> kAddressBits & 0xff);
    e.other = unpack(words[1]);
    e.type = static_cast<std::uint32_t>(words[2] >> kAddressBits);
    e.term = Term(words[3]);
    e.number = words[4];
    e.cause = {unpack(words[2]), words[5] & kNumberMask};
    e.request = {
        NodeId(static_cast<std::uint32_t>(words[5] >> kNumberBits << 16 | words[6] >> kNumberBits)),
        words[6] & kNumberMask};
    return e;
}

Moment FlightRecorder::covered() const {
    while (count_ > kEvents)  // the very oldest may be half overwritten
        if (const auto event = read(count_ - kEvents + 1)) return event->when;
    return {};
}

std::vector<FlightEvent> FlightRecorder::recent(const Keep& keep) const {
    const std::uint64_t end = count_.load(std::memory_order_acquire);
    std::vector<FlightEvent> events;
    events.reserve(std::min<std::uint64_t>(end, kEvents));
    for (std::uint64_t n = end > kEvents ? end - kEvents : 0; n < end; ++n)
        if (auto event = read(n); event && (!keep || keep(*event))) events.push_back(*event);
    return events;
}

Recorded recorded_by(const std::vector<const FlightRecorder*>& recorders,
                     const FlightRecorder::Keep& keep) {
    std::vector<FlightEvent> all;
    Moment covered;
    for (const FlightRecorder* recorder : recorders) {
        const std::vector<FlightEvent> more = recorder->recent(keep);
        covered = std::max(covered, recorder->covered());
        const auto middle = all.insert(all.end(), more.begin(), more.end());
        std::ranges::inplace_merge(all, middle, {}, &FlightEvent::when);
    }
    std::erase_if(all, [&](const FlightEvent& event) { return event.when < covered; });
    return {std::move(all), covered};
}

TraceEvent recalled(NodeId node, std::uint64_t sequence, const FlightEvent& event,
                    Duration wall_ahead) {
    const bool sent = event.kind == FlightKind::sent;
    return {.node = node,
            .sequence = sequence,
            .wall = WallTime((event.when + wall_ahead).time_since_epoch().count()),
            .steady_us = event.when.time_since_epoch().count(),
            .kind = sent ? TraceKind::sent : TraceKind::handled,
            .actor = event.actor,
            .other = event.other,
            .type = std::string(name_of(event.type)),
            .term = event.term,
            .message = {sent ? Address{node, event.actor} : event.other, event.number},
            .cause = event.cause,
            .request = event.request,
            .took_us = sent ? 0 : kTookUnknown,
            .text = message_text(event)};
}

std::string to_text(NodeId node, const FlightEvent& e) {
    const std::int64_t us = e.when.time_since_epoch().count();
    const std::string head =
        fmt::format("{}.{:06} {}", us / 1'000'000, us % 1'000'000, to_text(Address{node, e.actor}));
    if (e.kind == FlightKind::timer) return head + fmt::format(" timer {}", e.type);
    if (e.kind == FlightKind::job) return head + fmt::format(" job {} done", e.type);
    std::string text = head + fmt::format(" {} {} {}", e.kind == FlightKind::sent ? "->" : "<-",
                                          to_text(e.other), message_text(e));
    text += fmt::format(" #{}", e.number);
    if (e.kind == FlightKind::sent && e.cause)
        text += fmt::format(" because of {} #{}", to_text(e.cause.sender), e.cause.number);
    if (e.request) text += " request=" + to_text(e.request);
    return text;
}

}  // namespace raftbus
