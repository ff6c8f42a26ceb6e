// SPDX-License-Identifier: MPL-2.0
#include "observe/trace/path.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <map>
#include <set>

#include "base/program/display.hpp"
#include "base/program/terminal/flow.hpp"
#include "messages/protocol/errors.hpp"
#include "messages/text.hpp"
#include "observe/trace/brief.hpp"
#include "observe/trace/clock.hpp"
#include "observe/trace/draw.hpp"
#include "observe/trace/names.hpp"
#include "observe/trace/stall.hpp"

namespace raftbus::observe {
namespace {

// The two records of one message.
struct Delivered {
    const TraceEvent* sent = nullptr;
    const TraceEvent* handled = nullptr;
    const TraceEvent& any() const { return sent != nullptr ? *sent : *handled; }
};
using Deliveries = std::map<MessageId, Delivered>;

Deliveries deliveries_of(const std::vector<TraceEvent>& events) {
    Deliveries deliveries;
    for (const TraceEvent& event : events) {
        if (event.kind == TraceKind::mark || !event.message) continue;
        Delivered& delivered = deliveries[event.message];
        (event.kind == TraceKind::sent ? delivered.sent : delivered.handled) = &event;
    }
    return deliveries;
}

// The request's own events, and everything that led to them.
std::vector<TraceEvent> belonging(const std::vector<TraceEvent>& events, RequestId request) {
    const Deliveries deliveries = deliveries_of(events);
    std::set<MessageId> wanted;
    std::vector<MessageId> causes;
    for (const TraceEvent& event : events) {
        if (event.request != request) continue;
        if (event.message) causes.push_back(event.message);
        if (event.cause) causes.push_back(event.cause);
    }
    while (!causes.empty()) {
        const MessageId id = causes.back();
        causes.pop_back();
        if (!wanted.insert(id).second) continue;
        const auto found = deliveries.find(id);
        if (found != deliveries.end() && found->second.any().cause) {
            causes.push_back(found->second.any().cause);
        }
    }
    std::vector<TraceEvent> kept;
    std::ranges::copy_if(events, std::back_inserter(kept), [&](const TraceEvent& event) {
        return event.kind == TraceKind::mark ? event.request == request
                                             : wanted.contains(event.message);
    });
    return kept;
}

// Builds the hops from the events, on one clock.
class Builder {
public:
    Builder(const std::vector<TraceEvent>& events, TraceClock clock)
        : events_(events), deliveries_(deliveries_of(events)), clock_(std::move(clock)) {}

    std::vector<Hop> hops() const {
        std::vector<Hop> hops;
        for (const auto& [key, delivered] : deliveries_) {
            if (!replaced_by_mark(delivered.any())) hops.push_back(hop_of(delivered));
        }
        for (const TraceEvent& event : events_) {
            if (event.kind == TraceKind::mark) hops.push_back(hop_of_mark(event));
        }
        std::ranges::stable_sort(hops, {}, &Hop::at_us);
        const std::int64_t start = hops.empty() ? 0 : hops.front().at_us;
        std::int64_t previous_us = 0;
        for (Hop& hop : hops) {
            hop.at_us -= start;
            if (hop.mark && !hop.cause)
                hop.step_us = hop.at_us - previous_us;  // A timer caused it.
            previous_us = hop.at_us;
            hop.step_us = std::min(hop.step_us, hop.at_us);
        }
        return hops;
    }
    std::int64_t shifted_us() const { return clock_.largest_shift_us(); }

private:
    // The message that brought the request in says less than the mark of the actor that read it.
    bool replaced_by_mark(const TraceEvent& event) const {
        return std::any_of(events_.begin(), events_.end(), [&](const TraceEvent& mark) {
            return mark.kind == TraceKind::mark && event.message && mark.message == event.message &&
                   !event.cause;
        });
    }

    Hop hop_of(const Delivered& delivered) const {
        const TraceEvent& any = delivered.any();
        Hop hop{.message = any.message,
                .cause = any.cause,
                .type = any.type,
                .details = std::string(details_of(any))};
        const Address to = receiver_of(any);
        const Address from = any.message.sender;
        hop.node = to.node;
        hop.from = from.node;
        hop.actor = to.actor == ActorName::bus ? from.actor : to.actor;
        hop.handled = delivered.handled != nullptr;
        const std::int64_t handled = hop.handled ? clock_.us(*delivered.handled) : 0;
        if (delivered.sent != nullptr)
            hop.at_us = clock_.us(*delivered.sent);
        else if (any.took_us != kTookUnknown)
            hop.at_us = clock_.us(from.node, any.wall.value - any.took_us);
        else
            hop.at_us = handled;
        hop.timed = hop.handled && (!hop.crosses() || clock_.compares(from.node, to.node));
        if (hop.timed) hop.transit_us = std::max<std::int64_t>(0, handled - hop.at_us);
        hop.step_us = since_cause_us(hop);
        if (hop.handled) hop.worked_us = worked_us(any.message, to.actor, handled);
        return hop;
    }

    Hop hop_of_mark(TraceEvent event) const {
        event.facts.subject.clear();  // The path begins with the request.
        Hop hop{.message = event.message,
                .cause = event.message,
                .node = event.node,
                .actor = event.actor,
                .from = event.node,
                .handled = true,
                .mark = true};
        const std::size_t space = std::min(event.text.find(' '), event.text.size());
        hop.type = event.text.substr(0, space);
        hop.details = with_readable_utf8(event.text.substr(std::min(space + 1, event.text.size())));
        for (const std::string& word : fact_words(event))
            hop.facts.push_back(with_readable_utf8(word));
        hop.at_us = clock_.us(event);
        hop.step_us = since_cause_us(hop);
        return hop;
    }

    std::int64_t since_cause_us(const Hop& hop) const {
        const auto cause = deliveries_.find(hop.cause);
        if (cause == deliveries_.end()) return 0;
        const Delivered& c = cause->second;
        return std::max<std::int64_t>(
            0, hop.at_us - clock_.us(c.handled != nullptr ? *c.handled : *c.sent));
    }

    // The time until the receiver sent its first message in response.
    std::int64_t worked_us(const MessageId& id, ActorName actor, std::int64_t handled_us) const {
        std::int64_t worked = 0;
        for (const auto& [key, delivered] : deliveries_) {
            const TraceEvent* sent = delivered.sent;
            if (sent == nullptr || sent->cause != id || sent->actor != actor) continue;
            const std::int64_t until = clock_.us(*sent) - handled_us;
            if (worked == 0 || until < worked) worked = until;
        }
        return worked;
    }

    const std::vector<TraceEvent>& events_;
    Deliveries deliveries_;
    TraceClock clock_;
};

// The hop that ends the request: its gateway's reply, or what its gateway did last.
std::size_t reply_among(const std::vector<Hop>& hops, NodeId node) {
    const auto last = [&](auto fits) {
        return std::find_if(hops.rbegin(), hops.rend(), [&](const Hop& hop) {
            return hop.node == node && hop.actor == ActorName::gateway && fits(hop);
        });
    };
    auto found = last([](const Hop& hop) { return hop.mark && hop.type == "Reply"; });
    if (found == hops.rend()) found = last([](const Hop&) { return true; });
    if (found == hops.rend()) return hops.size() - 1;
    return static_cast<std::size_t>(hops.rend() - found) - 1;
}

void mark_waited_for(std::vector<Hop>& hops, std::size_t reply) {
    hops[reply].waited_for = true;
    MessageId cause = hops[reply].cause;
    for (std::size_t i = reply; i-- > 0;) {
        if (hops[i].mark || hops[i].message != cause) continue;
        hops[i].waited_for = true;
        cause = hops[i].cause;
    }
}

constexpr std::size_t kTypeColumns = 20;
constexpr std::size_t kLeadingColumns = 39 + kTypeColumns;  // before the details
constexpr std::size_t kDetailColumns = 42;

std::string ms(std::int64_t us) {
    return milliseconds_text(std::chrono::microseconds(us));
}

// What took time once the message was on its way.
std::string note_of(const Hop& hop, bool completes_quorum, bool unicode) {
    std::vector<std::string> notes;
    if (hop.crosses() && hop.timed)
        notes.push_back("wire " + ms(hop.transit_us));
    else if (hop.transit_us >= 10 && !hop.mark)
        notes.push_back("queued " + ms(hop.transit_us));
    if (hop.actor == ActorName::storage && hop.worked_us > 0)
        notes.push_back("synced " + ms(hop.worked_us));
    if (!hop.handled) notes.push_back("no sign of its arrival");
    if (completes_quorum) notes.push_back(unicode ? "← quorum" : "<- quorum");
    return fmt::format("{}", fmt::join(notes, ", "));
}

std::string details_and_note(std::string_view details, std::string_view note) {
    return fmt::format("{} {}", padded(shortened(details, kDetailColumns), kDetailColumns), note);
}

std::string without_trailing_blanks(std::string line) {
    line.erase(line.find_last_not_of(' ') + 1);
    return line + "\n";
}

std::string heading_of_path() {
    return without_trailing_blanks(
        padded("time(ms)  step(ms)  node and actor    message", kLeadingColumns) +
        details_and_note("details", "delays(ms)"));
}

std::string_view crossing_sign(const Output& output, const Hop& hop) {
    return !hop.crosses() ? " " : output.unicode ? "↪" : ">";
}

// A line has the receiver's node, which does not tell the replies of two followers apart.
std::string replier_of(const Hop& hop) {
    return hop.crosses() && hop.type.ends_with("Reply") ? "from " + to_text(hop.from) : "";
}

std::string line_of(const Output& output, const Hop& hop, bool first, const std::string& note) {
    const std::string step = first ? "" : "+" + ms(hop.step_us);
    const std::string_view crossing = crossing_sign(output, hop);
    const std::string replier = replier_of(hop);
    const std::string details =
        hop.mark ? fmt::format("{} {}", hop.details, fmt::join(hop.facts, " "))
                 : details_and_note((replier.empty() ? "" : replier + " ") +
                                        details_for(output, hop.type, hop.details),
                                    note);
    return without_trailing_blanks(
        fmt::format("{:>8}  {:<7}{}  n{} {} {} {}", ms(hop.at_us), step, crossing, hop.node.value,
                    output.painted(padded(to_string(hop.actor), 14), colour_of(hop.actor)),
                    padded(hop.type, kTypeColumns), details));
}

// Beyond this width, the delays would be too far from their messages.
constexpr std::size_t kBriefPathColumnsMax = 120;

// Appends the note at the right edge, or on another line if `line` leaves no room for it.
std::string with_note(std::string line, std::size_t taken, std::string_view note,
                      std::size_t columns) {
    if (!note.empty() && taken + 1 + width(note) > columns) {
        line += '\n';
        taken = 0;
    }
    line.append(columns - std::min(taken + width(note), columns), ' ');
    return without_trailing_blanks(line.append(note));
}

std::string brief_line_of(const Output& output, const Hop& hop, bool first, std::string_view note,
                          std::size_t columns) {
    const std::string place =
        fmt::format("{:>8} {:<8}{} n{} ", ms(hop.at_us), first ? "" : "+" + ms(hop.step_us),
                    crossing_sign(output, hop), hop.node.value);
    const std::string actor = padded(to_string(hop.actor), 13);
    std::string line = fmt::format("{}{} {}", place, output.painted(actor, colour_of(hop.actor)),
                                   output.painted(hop.type, Colour::bold));
    const std::size_t name_column = width(place) + width(actor) + 1;
    std::size_t taken = name_column + width(hop.type);
    if (hop.mark) {
        std::vector<std::string> words = brief_mark_words(hop.details);
        words.append_range(hop.facts);
        return line + flowed(words, {columns, taken, "  ", name_column + 2}) + "\n";
    }
    if (const std::string replier = replier_of(hop); !replier.empty()) {
        line += " " + replier;
        taken += 1 + replier.size();
    }
    while (taken + 1 + width(note) > columns && note.contains(", "))
        note.remove_prefix(note.find(", ") + 2);
    for (const std::string& field : brief_fields(hop.type, hop.details)) {
        if (taken + 1 + width(field) + (note.empty() ? 0 : 1 + width(note)) > columns) break;
        line += " " + field;
        taken += 1 + width(field);
    }
    return with_note(line, taken, note, columns);
}

// Removes hops that the reply did not wait for, so that the request's own line stays on a screen of
// 24 rows: first those that only report progress, and if necessary all that stay within a node.
void remove_minor_hops(std::vector<Hop>& hops) {
    constexpr std::size_t kRowsMax = 16;
    const auto is_optional = [](const Hop& hop) { return !hop.waited_for && !hop.mark; };
    std::erase_if(hops, [&](const Hop& hop) {
        return is_optional(hop) && (hop.type == LeaderHeard::kName || hop.type == Applied::kName ||
                                    hop.type == OutcomesReady::kName);
    });
    if (hops.size() > kRowsMax)
        std::erase_if(hops, [&](const Hop& hop) { return is_optional(hop) && !hop.crosses(); });
}

// A stalled request may send the same message again and again. Leaves the first one, and returns
// the count of each message that is left.
std::vector<std::size_t> fold_hops(std::vector<Hop>& hops) {
    std::vector<Hop> firsts;
    std::vector<std::size_t> counts;
    for (const Hop& hop : hops) {
        const auto first = std::ranges::find_if(firsts, [&](const Hop& one) {
            return !hop.mark && one.type == hop.type && one.from == hop.from &&
                   one.node == hop.node &&
                   brief_fields(one.type, one.details) == brief_fields(hop.type, hop.details);
        });
        if (first != firsts.end()) {
            ++counts[first - firsts.begin()];
            continue;
        }
        firsts.push_back(hop);
        counts.push_back(1);
    }
    hops = std::move(firsts);
    return counts;
}

// The longest single step on the way to the reply.
std::string slowest_step(const TracePath& path) {
    std::int64_t longest = 0;
    std::string words;
    const auto consider = [&](std::int64_t us, std::string what) {
        if (us <= longest) return;
        longest = us;
        words = std::move(what);
    };
    for (const Hop& hop : path.hops) {
        if (!hop.waited_for) continue;
        const ActorName sender = hop.mark ? hop.actor : hop.message.sender.actor;
        consider(hop.step_us, sender == ActorName::storage
                                  ? fmt::format("disk sync on n{}", hop.from.value)
                                  : fmt::format("{} on n{} before {}", to_string(sender),
                                                hop.from.value, hop.type));
        if (hop.at_us >= path.total_us) continue;
        consider(hop.transit_us,
                 hop.crosses()
                     ? fmt::format("network n{} to n{}", hop.from.value, hop.node.value)
                     : fmt::format("queue of {} on n{}", to_string(hop.actor), hop.node.value));
    }
    if (words.empty() || path.total_us == 0) return {};
    const auto percent = std::min<std::int64_t>(100, longest * 100 / path.total_us);
    return fmt::format("slowest step: {} ({} %)", words, percent);
}

// Nodes that the reply did not wait for, with the last message from each.
std::string not_waited_for(const TracePath& path) {
    std::set<NodeId> needed;
    for (const Hop& hop : path.hops) {
        if (!hop.waited_for) continue;
        needed.insert(hop.node);
        needed.insert(hop.from);
    }
    std::map<NodeId, const Hop*> others;
    for (const Hop& hop : path.hops) {
        const bool too_late = hop.at_us + hop.transit_us > path.total_us;
        if (hop.crosses() && too_late && !needed.contains(hop.from)) others[hop.from] = &hop;
    }
    std::vector<std::string> parts;
    for (const auto& [node, hop] : others) {
        parts.push_back(fmt::format("n{} ({} at {} ms)", node.value, hop->type,
                                    ms(hop->at_us + hop->transit_us)));
    }
    return parts.empty() ? "" : fmt::format("not waited for: {}", fmt::join(parts, ", "));
}

// Returns the acknowledgement that has made the leader apply the entry, or null for a read. A reply
// at a follower can also wait for a later acknowledgement, which is that follower's own.
const Hop* completing_quorum(const TracePath& path) {
    if (path.stalled) return nullptr;
    std::set<NodeId> followers;
    for (const Hop& hop : path.hops)
        if (hop.type == "AppendEntries") followers.insert(hop.node);
    const auto apply = std::ranges::find_if(path.hops, [&](const Hop& hop) {
        return hop.type == "Apply" && !followers.contains(hop.node);
    });
    if (apply == path.hops.end()) return nullptr;
    const auto cause = std::ranges::find_if(path.hops, [&](const Hop& hop) {
        return hop.message == apply->cause &&
               (hop.type == "Appended" || hop.type == "AppendEntriesReply");
    });
    return cause == path.hops.end() ? nullptr : &*cause;
}

// A slow follower answers for several requests at once, so the chain of causes can lead back into
// an earlier request. Its steps are removed, unless the reply has waited for them.
void remove_earlier_hops(std::vector<Hop>& hops) {
    const auto arrival = std::ranges::find(hops, true, &Hop::mark);
    if (arrival == hops.end() || arrival->type == "Reply") return;
    hops.erase(
        std::remove_if(hops.begin(), arrival, [](const Hop& hop) { return !hop.waited_for; }),
        arrival);
    const std::int64_t start = hops.front().at_us;
    for (Hop& hop : hops) hop.at_us -= start;
}

std::vector<std::string> summaries_of(const TracePath& path) {
    std::vector<std::string> summaries{slowest_step(path), not_waited_for(path)};
    if (path.stalled) summaries = {"it was waiting for " + awaited_by(path)};
    if (path.clocks_shifted_us > 0)
        summaries.push_back(
            fmt::format("the nodes' clocks differ by up to {} ms; times are corrected",
                        ms(path.clocks_shifted_us)));
    std::erase(summaries, "");
    return summaries;
}

constexpr std::string_view kEmptyPath = "  no events of this request were received\n";

}  // namespace

TracePath trace_path(const std::vector<TraceEvent>& events, RequestId request) {
    TracePath path;
    path.events = belonging(events, request);
    // The messages of other requests, and heartbeats, also help to compare the clocks.
    const Builder builder(path.events, TraceClock(events, request.node));
    path.hops = builder.hops();
    path.clocks_shifted_us = builder.shifted_us();
    if (path.hops.empty()) return path;
    mark_waited_for(path.hops, reply_among(path.hops, request.node));
    remove_earlier_hops(path.hops);
    path.total_us = path.hops[reply_among(path.hops, request.node)].at_us;
    const auto reply = std::ranges::find_if(path.events, is_reply);
    if (reply != path.events.end()) {
        path.stalled = reply->facts.error == to_string(client::ErrorCode::timeout) ||
                       reply->facts.error == to_string(client::ErrorCode::no_leader);
    } else if (std::ranges::none_of(path.hops, [&](const Hop& hop) {
                   return hop.node == request.node &&
                          (hop.type == OutcomesReady::kName || hop.type == StateRead::kName);
               })) {
        path.stalled = true;
        path.total_us = path.hops.back().at_us;
    }
    return path;
}

std::string draw_path(const Output& output, const TracePath& path) {
    if (path.hops.empty()) return std::string(kEmptyPath);
    const Hop* quorum = completing_quorum(path);
    std::string text = heading_of_path();
    for (const Hop& hop : path.hops) {
        if (hop.at_us > path.total_us) break;
        text += line_of(output, hop, &hop == &path.hops.front(),
                        note_of(hop, &hop == quorum, output.unicode));
    }
    for (const std::string& summary : summaries_of(path)) text += "  " + summary + "\n";
    return text;
}

std::string draw_brief_path(const Output& output, const TracePath& path) {
    if (path.hops.empty()) return std::string(kEmptyPath);
    const std::size_t columns = std::min(brief_columns(output), kBriefPathColumnsMax);
    const Hop* quorum = completing_quorum(path);
    const std::string heading = "time(ms) step(ms)  node and actor   message details";
    std::string text = with_note(heading, heading.size(), "delays(ms)", columns);
    std::vector<Hop> hops = path.hops;
    std::erase_if(hops, [&](const Hop& hop) { return hop.at_us > path.total_us; });
    remove_minor_hops(hops);
    const std::vector<std::size_t> counts =
        path.stalled ? fold_hops(hops) : std::vector<std::size_t>(hops.size(), 1);
    for (std::size_t i = 0; i < hops.size(); ++i) {
        const Hop& hop = hops[i];
        const bool completes = quorum != nullptr && !hop.mark && hop.message == quorum->message;
        const std::string note = counts[i] > 1 ? fmt::format("{} times", counts[i])
                                               : note_of(hop, completes, output.unicode);
        text += brief_line_of(output, hop, i == 0, note, columns);
    }
    for (const std::string& summary : summaries_of(path))
        text += hanging_paragraph(" ", summary, columns);
    return text;
}

}  // namespace raftbus::observe
