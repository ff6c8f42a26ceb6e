// SPDX-License-Identifier: MPL-2.0
#include "observe/trace/exports.hpp"

#include <fmt/format.h>

#include <map>
#include <protozero/pbf_writer.hpp>
#include <ranges>
#include <set>

#include "base/check.hpp"
#include "base/program/display.hpp"
#include "base/program/json.hpp"
#include "messages/text.hpp"
#include "observe/trace/brief.hpp"
#include "observe/trace/clock.hpp"
#include "observe/trace/draw.hpp"

namespace raftbus::observe {
namespace {

Address place_of(const TraceEvent& event) {
    return {event.node, event.actor};
}

// A message with its events, or a mark.
struct Traced {
    const TraceEvent *first, *last;    // the same if only one is known
    std::optional<std::size_t> cause;  // its place, which is an earlier one

    bool is_mark() const { return first->kind == TraceKind::mark; }
    Address from() const { return sender_of(*first); }
    Address to() const { return receiver_of(*first); }
};

std::vector<Traced> messages_in(const std::vector<TraceEvent>& events) {
    std::vector<Traced> all;
    std::map<MessageId, std::size_t> newest;
    const auto find = [&](const MessageId& id) {
        const auto found = newest.find(id);
        return id && found != newest.end() ? std::optional(found->second) : std::nullopt;
    };
    for (const TraceEvent& event : events) {
        const auto same = find(event.message);
        if (event.kind == TraceKind::mark) {
            all.push_back({&event, &event, same});
        } else if (event.kind == TraceKind::handled && same &&
                   all[*same].last->kind == TraceKind::sent &&
                   all[*same].first->type == event.type) {
            all[*same].last = &event;
        } else {
            all.push_back({&event, &event, find(event.cause)});
            newest[event.message] = all.size() - 1;
        }
    }
    return all;
}

// Joins the results of line_of(message, depth, branches) in the order of a tree.
template <class LineOf>
std::string tree_of(const std::vector<TraceEvent>& events, LineOf line_of) {
    const std::vector<Traced> all = messages_in(events);
    std::vector<std::vector<std::size_t>> effects(all.size());  // the last first
    struct Line {
        std::size_t place, depth;
        bool branches;
    };
    std::vector<Line> due;
    for (std::size_t place = all.size(); place-- > 0;)
        all[place].cause ? effects[*all[place].cause].push_back(place)
                         : due.push_back({place, 0, true});
    std::string text;
    while (!due.empty()) {
        const auto [place, depth, branches] = due.back();
        due.pop_back();
        text += line_of(all[place], depth, branches);
        const bool several = effects[place].size() > 1;
        for (const std::size_t effect : effects[place])
            due.push_back({effect, depth + several, several});
    }
    return text;
}

std::string mermaid_text(std::string_view text) {
    std::string safe;
    for (const char c : shortened(text, 100))
        safe += std::string_view("#;:%<>&$`").contains(c) ? fmt::format("#{};", int{c})
                                                          : std::string(1, c);
    return safe;
}

// The numbers of fields in Perfetto's trace_packet.proto, and the files that it imports.
namespace perfetto {
constexpr protozero::pbf_tag_type kPacket = 1;
constexpr protozero::pbf_tag_type kTimestamp = 8, kSequenceId = 10, kTrackEvent = 11,
                                  kTrackDescriptor = 60;
constexpr protozero::pbf_tag_type kUuid = 1, kTrackName = 2, kParentUuid = 5;
constexpr protozero::pbf_tag_type kAnnotations = 4, kType = 9, kTrackUuid = 11, kEventName = 23,
                                  kFlowIds = 47, kTerminatingFlowIds = 48;
constexpr protozero::pbf_tag_type kStringValue = 6, kAnnotationName = 10;
constexpr int kInstant = 3;

class Writer {
public:
    // `flow`: 0 for none.
    void add(const TraceEvent& event, std::int64_t at_us, std::uint64_t flow) {
        const std::uint64_t on = track(to_text(place_of(event)), track(to_text(event.node), 0));
        protozero::pbf_writer trace(bytes), packet(trace, kPacket);
        packet.add_uint64(kTimestamp, 1000 * static_cast<std::uint64_t>(at_us));
        packet.add_uint32(kSequenceId, 1);
        protozero::pbf_writer instant(packet, kTrackEvent);
        instant.add_enum(kType, kInstant);
        instant.add_uint64(kTrackUuid, on);
        instant.add_string(kEventName, event.type);
        if (flow)
            instant.add_fixed64(event.kind == TraceKind::sent ? kFlowIds : kTerminatingFlowIds,
                                flow);
        protozero::pbf_writer annotation(instant, kAnnotations);
        annotation.add_string(kAnnotationName, "text");
        annotation.add_string(kStringValue, whole_text(event));
    }

    std::string bytes;

private:
    std::uint64_t track(const std::string& name, std::uint64_t parent) {
        const auto [known, fresh] = tracks_.try_emplace(name, tracks_.size() + 1);
        if (!fresh) return known->second;
        protozero::pbf_writer trace(bytes), packet(trace, kPacket), track(packet, kTrackDescriptor);
        track.add_uint64(kUuid, known->second);
        track.add_string(kTrackName, name);
        if (parent) track.add_uint64(kParentUuid, parent);
        return known->second;
    }

    std::map<std::string, std::uint64_t> tracks_;
};
}  // namespace perfetto

Value otlp_attribute(const char* key, const std::string& text) {
    return Value::Map{{"key", key}, {"value", Value::Map{{"stringValue", text}}}};
}

}  // namespace

std::string as_tree(const std::vector<TraceEvent>& events) {
    return tree_of(events, [](const Traced& one, std::size_t depth, bool branches) {
        constexpr std::size_t kDepthMax = 20;
        return fmt::format("{} {}{} {}{}: {}\n", time_of_day(one.first->wall),
                           std::string(2 * std::min(depth, kDepthMax), ' '), branches ? '+' : ' ',
                           to_text(one.from()), one.is_mark() ? "" : " -> " + to_text(one.to()),
                           whole_text(*one.first));
    });
}

std::string as_brief_tree(const Output& output, const std::vector<TraceEvent>& events) {
    return tree_of(events, [&](const Traced& one, std::size_t depth, bool branches) {
        constexpr std::size_t kDepthMax = 10;
        const std::string indent(std::min(depth, kDepthMax), ' ');
        return brief_line(output, *one.first, indent + (branches ? "+ " : "  "));
    });
}

std::string as_mermaid(const std::vector<TraceEvent>& events) {
    const std::vector<Traced> all = messages_in(events);
    std::set<Address> actors;
    std::string lines;
    for (std::size_t place = 0; place < all.size(); ++place) {
        const Traced& one = all[place];
        const std::string from = to_text(one.from()),
                          text = mermaid_text(
                              one.is_mark() ? whole_text(*one.first)
                                            : with_paper_names(one.first->type, one.first->text));
        if (place == 400 || lines.size() > 45'000) {
            lines += fmt::format("Note over {}: {} more are left out\n", to_text(*actors.begin()),
                                 all.size() - place);
            break;
        }
        actors.insert({one.from(), one.to()});
        lines += one.is_mark() ? fmt::format("Note over {}: {}\n", from, text)
                               : fmt::format("{}->>{}: {}\n", from, to_text(one.to()), text);
    }
    std::string head = "sequenceDiagram\n";
    for (const Address& actor : actors) head += fmt::format("participant {}\n", to_text(actor));
    return head + lines;
}

std::string as_shiviz(const std::vector<TraceEvent>& events) {
    using VectorClock = std::map<std::string, std::uint64_t>;
    std::map<const TraceEvent*, const TraceEvent*> handling_of;
    for (const Traced& one : messages_in(events))
        if (one.first != one.last) handling_of[one.first] = one.last;
    std::map<std::string, VectorClock> clocks;
    std::map<const TraceEvent*, VectorClock> under_way;  // by the event that ends the way
    std::string text;
    for (const TraceEvent& event : events) {
        const std::string host = to_text(place_of(event));
        VectorClock& clock = clocks[host];
        if (const auto carried = under_way.extract(&event))
            for (const auto& [other, count] : carried.mapped())
                clock[other] = std::max(clock[other], count);
        ++clock[host];
        if (handling_of.contains(&event)) under_way[handling_of[&event]] = clock;
        text += fmt::format("{} {}\n{} {}\n", event_record(event)["kind"].text(), whole_text(event),
                            host, to_json(std::ranges::to<Value::Map>(clock)));
    }
    return text;
}

std::string as_perfetto(const std::vector<TraceEvent>& events) {
    const TraceClock clock(events, events.empty() ? NodeId() : events.front().node);
    perfetto::Writer writer;
    std::uint64_t flow = 0;
    for (const Traced& one : messages_in(events)) {
        const bool whole = one.first != one.last;
        writer.add(*one.first, clock.us(*one.first), whole ? ++flow : 0);
        if (whole) writer.add(*one.last, std::max(clock.us(*one.first), clock.us(*one.last)), flow);
    }
    return std::move(writer.bytes);
}

std::string as_otlp(const std::vector<TraceEvent>& events, RequestId request) {
    CHECK(!events.empty());
    const TraceClock clock(events, request.node);
    std::map<NodeId, Value::List> spans;
    const auto add = [&](std::size_t id, std::size_t parent, const std::string& name,
                         const Traced& one) {
        const std::int64_t began = clock.us(*one.first);
        spans[one.to().node].emplace_back(Value::Map{
            {"traceId", fmt::format("{:016x}{:016x}", request.node.value, request.number)},
            {"spanId", fmt::format("{:016x}", id)},
            {"parentSpanId", parent ? fmt::format("{:016x}", parent) : ""},
            {"name", name},
            {"startTimeUnixNano", fmt::format("{}000", began)},
            {"endTimeUnixNano", fmt::format("{}000", std::max(began, clock.us(*one.last)))},
            {"attributes", Value::List{otlp_attribute("raftbus.from", to_text(one.from())),
                                       otlp_attribute("raftbus.to", to_text(one.to())),
                                       otlp_attribute("raftbus.text", whole_text(*one.first))}}});
    };
    add(1, 0, to_text(request), {&events.front(), &events.back(), {}});
    const std::vector<Traced> all = messages_in(events);
    for (std::size_t place = 0; place < all.size(); ++place)
        add(place + 2, all[place].cause ? *all[place].cause + 2 : 1, all[place].first->type,
            all[place]);
    Value::List nodes;
    for (const auto& [node, its] : spans)
        nodes.emplace_back(Value::Map{
            {"resource", Value::Map{{"attributes",
                                     Value::List(1, otlp_attribute("service.name",
                                                                   "raftbus-" + to_text(node)))}}},
            {"scopeSpans", Value::List(1, Value::Map{{"spans", its}})}});
    return to_json(Value::Map{{"resourceSpans", nodes}}) + "\n";
}

}  // namespace raftbus::observe
