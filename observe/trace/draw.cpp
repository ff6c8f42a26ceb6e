// SPDX-License-Identifier: MPL-2.0
#include "observe/trace/draw.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <ctime>

#include "base/program/display.hpp"
#include "base/program/options.hpp"
#include "messages/text.hpp"
#include "node/trace_file.hpp"
#include "observe/trace/brief.hpp"
#include "observe/trace/names.hpp"

namespace raftbus::observe {
namespace {

constexpr std::size_t kActorColumns = 13;
constexpr std::size_t kOtherColumns = 16;

std::string_view arrow(const Output& output, TraceKind kind) {
    switch (kind) {
        case TraceKind::sent:
            return output.unicode ? "→" : "->";
        case TraceKind::handled:
            return output.unicode ? "←" : "<-";
        case TraceKind::mark:
            break;
    }
    return output.unicode ? "·" : "*";
}

std::string_view kind_name(TraceKind kind) {
    switch (kind) {
        case TraceKind::sent:
            return "sent";
        case TraceKind::handled:
            return "handled";
        case TraceKind::mark:
            break;
    }
    return "mark";
}

// Between actors of one node the address needs no node.
std::string other_name(const TraceEvent& event) {
    if (event.kind == TraceKind::mark) return {};
    return event.other.node == event.node ? std::string(to_string(event.other.actor))
                                          : to_text(event.other);
}

}  // namespace

std::string message_name(const MessageId& id) {
    return id ? fmt::format("{}#{}", to_text(id.sender), id.number) : std::string{};
}

std::string time_of_day(WallTime wall) {
    const std::time_t seconds = wall.value / 1'000'000;
    std::tm local{};
    localtime_r(&seconds, &local);
    return fmt::format("{:02}:{:02}:{:02}.{:06}", local.tm_hour, local.tm_min, local.tm_sec,
                       wall.value % 1'000'000);
}

Colour colour_of(ActorName actor) {
    switch (actor) {
        case ActorName::election:
            return Colour::yellow;
        case ActorName::replicator:
            return Colour::green;
        case ActorName::storage:
            return Colour::blue;
        case ActorName::state_machine:
            return Colour::magenta;
        case ActorName::gateway:
            return Colour::cyan;
        case ActorName::bus:
            break;
    }
    return Colour::dim;
}

std::string_view details_of(const TraceEvent& event) {
    std::string_view text = event.text;
    if (text.starts_with(event.type)) text.remove_prefix(event.type.size());
    while (text.starts_with(' ')) text.remove_prefix(1);
    return text;
}

std::string event_line(const Output& output, const TraceEvent& event) {
    return event_line(output, event, time_of_day(event.wall));
}

std::string event_line(const Output& output, const TraceEvent& event, std::string_view time) {
    const std::string actor = padded(to_string(event.actor), kActorColumns);
    std::string line = fmt::format(
        "{} n{} {} {} {}", time, event.node.value, output.painted(actor, colour_of(event.actor)),
        arrow(output, event.kind), padded(other_name(event), kOtherColumns));
    if (event.kind == TraceKind::mark) {
        line += fmt::format(" {}", with_readable_utf8(whole_text(event)));
    } else {
        line += fmt::format(" {} {}", output.painted(event.type, Colour::bold),
                            details_for(output, event.type, details_of(event)));
    }
    // Between two nodes, the time would include the difference of their clocks.
    if (event.kind == TraceKind::handled && event.took_us != kTookUnknown &&
        event.other.node == event.node) {
        line += output.painted(
            fmt::format("  +{} ms", milliseconds_text(std::chrono::microseconds(event.took_us))),
            Colour::dim);
    }
    if (event.request) line += output.painted("  " + to_text(event.request), Colour::dim);
    return line;
}

std::vector<std::string> fact_words(const TraceEvent& event) {
    const MarkFacts& facts = event.facts;
    if (!is_reply(event)) return words_of(facts.sender);
    std::vector<std::string> words;
    if (!facts.subject.empty()) {
        words = words_of(facts.sender);
        words.insert(words.begin(), "to " + facts.subject);
    }
    if (!facts.explanation.empty())
        std::ranges::move(split('"' + facts.explanation + '"', ' '), std::back_inserter(words));
    return words;
}

std::string whole_text(const TraceEvent& event) {
    std::string text = event.text;
    for (const std::string& word : fact_words(event)) text.append(" ") += word;
    return text;
}

Value event_record(const TraceEvent& event) {
    Value::Map record{
        {"node", std::uint64_t(event.node.value)},
        {"sequence", event.sequence},
        {"wall_us", event.wall.value},
        {"steady_us", event.steady_us},
        {"kind", kind_name(event.kind)},
        {"actor", to_string(event.actor)},
        {"other", event.kind == TraceKind::mark ? Value() : Value(to_text(event.other))},
        {"type", event.type},
        {"term", event.term.value},
        {"message", message_name(event.message)},
        {"cause", message_name(event.cause)},
        {"request", event.request ? Value(to_text(event.request)) : Value()},
        {"bytes", event.bytes},
        {"took_us", event.took_us == kTookUnknown ? Value() : Value(event.took_us)},
        {"text", event.text}};
    std::ranges::move(node::fact_fields(event.facts), std::back_inserter(record));
    return record;
}

}  // namespace raftbus::observe
