// SPDX-License-Identifier: MPL-2.0
#include "observe/trace/diagram.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <list>
#include <map>
#include <ranges>
#include <set>

#include "base/program/display.hpp"
#include "base/program/terminal/flow.hpp"
#include "messages/text.hpp"
#include "observe/trace/brief.hpp"
#include "observe/trace/draw.hpp"
#include "observe/trace/names.hpp"

namespace raftbus::observe {
namespace {

struct Strokes {
    std::string_view life, departs_right, departs_left, crosses, line, right, left, mark;
};
constexpr Strokes kUnicodeStrokes{"│", "├", "┤", "┼", "─", "►", "◄", "●"};
constexpr Strokes kAsciiStrokes{"|", "|", "|", "+", "-", ">", "<", "*"};

bool is_arrival(const TraceEvent& event) {
    return event.kind == TraceKind::handled && event.other.node != event.node;
}

// Returns the marks, and one event of each message between nodes. That is its arrival if there is
// one, with the text of its sending, which may have a count.
std::vector<TraceEvent> ladder_rows(const std::vector<TraceEvent>& events) {
    std::list<TraceEvent> rows;
    std::map<std::pair<MessageId, std::string>, std::list<TraceEvent>::iterator> under_way;
    for (const TraceEvent& event : events) {
        if (event.kind != TraceKind::mark && event.other.node == event.node) continue;
        const auto row = rows.insert(rows.end(), event);
        const std::pair message(event.message, event.type);
        if (event.kind == TraceKind::sent) {
            under_way[message] = row;
        } else if (const auto sent = under_way.extract(message)) {
            row->text = sent.mapped()->text;
            rows.erase(sent.mapped());
        }
    }
    return std::ranges::to<std::vector>(rows);
}

std::string ladder_legend(const std::vector<TraceEvent>& rows) {
    const bool needed = std::ranges::contains(rows, TraceKind::sent, &TraceEvent::kind);
    return needed ? "? marks a message whose arrival was not traced\n" : "";
}

class Diagram {
public:
    // With `labelled`, the arrows carry the names of the messages.
    Diagram(const Output& output, const std::vector<TraceEvent>& events, bool labelled)
        : output_(output),
          strokes_(output.unicode ? kUnicodeStrokes : kAsciiStrokes),
          gap_(labelled ? 8 : 3) {
        std::set<NodeId> nodes;
        for (const TraceEvent& event : events) {
            nodes.insert({receiver_of(event).node, sender_of(event).node});
            if (labelled) gap_ = std::max(gap_, event.type.size() + 3);
        }
        if (!labelled) gap_ = std::max(gap_, to_text(*nodes.rbegin()).size());
        for (const NodeId node : nodes) columns_.emplace(node, columns_.size());
    }

    std::string head(std::size_t indent) const {
        std::string text(indent, ' ');
        for (const auto& [node, column] : columns_)
            text += padded(fmt::format("n{}", node.value), gap_ + 1);
        text.erase(text.find_last_not_of(' ') + 1);
        return text + "\n";
    }

    std::string row(const TraceEvent& event) const {
        const std::string details =
            event.kind == TraceKind::mark
                ? with_readable_utf8(whole_text(event)) + "  " + to_text(event.request)
                : details_for(output_, event.type, details_of(event));
        return fmt::format("{}  {}\n", lanes(event, event.type),
                           output_.painted(details, Colour::dim));
    }

    std::string brief_row(const TraceEvent& event) const {
        const std::string time = brief_time(event.wall);
        const std::string start = fmt::format("{} {} ", time, lanes(event, ""));
        std::string margin(time.size() + 1, ' ');
        for (std::size_t column = 0; column < columns_.size(); ++column)
            margin += padded(strokes_.life, gap_ + 1);
        std::vector<std::string> words = brief_words(event);
        if (event.kind == TraceKind::mark && event.request)
            words.push_back(short_request_text(event.request));
        const std::string_view name = step_name(event);
        return start + output_.painted(name, Colour::bold) +
               flowed(words, {brief_columns(output_), width(start) + width(name), margin}) + "\n";
    }

private:
    std::string lanes(const TraceEvent& event, const std::string& label) const {
        const std::size_t from = columns_.at(sender_of(event).node),
                          to = columns_.at(receiver_of(event).node);
        std::string text;
        for (std::size_t column = 0; column < columns_.size(); ++column) {
            text +=
                column == to && event.kind == TraceKind::sent ? "?" : node_stroke(column, from, to);
            if (column + 1 < columns_.size()) text += gap(column, from, to, label);
        }
        return text;
    }

    std::string_view node_stroke(std::size_t column, std::size_t from, std::size_t to) const {
        if (column == from && from == to) return strokes_.mark;
        if (column == from) return from < to ? strokes_.departs_right : strokes_.departs_left;
        const bool between = (from < column && column < to) || (to < column && column < from);
        return between ? strokes_.crosses : strokes_.life;
    }

    // What is drawn between this column and the next: the message's name next to its sender, the
    // arrow's head next to its receiver.
    std::string gap(std::size_t column, std::size_t from, std::size_t to,
                    const std::string& name) const {
        const bool right = from < to;
        if (column < std::min(from, to) || column >= std::max(from, to))
            return std::string(gap_, ' ');
        const bool at_sender = right ? column == from : column + 1 == from;
        const bool at_receiver = right ? column + 1 == to : column == to;
        const std::string label = at_sender ? name : "";
        const std::size_t dashes = gap_ - label.size() - (at_receiver ? 1 : 0);
        const std::string head(!at_receiver ? "" : right ? strokes_.right : strokes_.left);
        if (right) return line(1) + label + line(dashes - 1) + head;
        return head + line(dashes - 1) + label + line(1);
    }

    std::string line(std::size_t length) const {
        std::string text;
        for (std::size_t i = 0; i < length; ++i) text += strokes_.line;
        return text;
    }

    const Output& output_;
    const Strokes& strokes_;
    std::map<NodeId, std::size_t> columns_;
    std::size_t gap_;  // between two columns
};

std::string draw_labelled(const Output& output, const std::vector<TraceEvent>& rows,
                          const TimeText& time) {
    if (rows.empty()) return {};
    const Diagram diagram(output, rows, /*labelled=*/true);
    std::string text = diagram.head(width(time(rows.front())) + 2);
    for (const TraceEvent& event : rows)
        text += fmt::format("{}  {}", time(event), diagram.row(event));
    return text + ladder_legend(rows);
}

}  // namespace

std::string draw_diagram(const Output& output, const std::vector<TraceEvent>& events,
                         const TimeText& time) {
    std::vector<TraceEvent> arrivals;
    std::copy_if(events.begin(), events.end(), std::back_inserter(arrivals), is_arrival);
    return draw_labelled(output, arrivals, time);
}

std::string draw_ladder(const Output& output, const std::vector<TraceEvent>& events) {
    return draw_labelled(output, ladder_rows(events),
                         [](const TraceEvent& event) { return time_of_day(event.wall); });
}

std::string draw_brief_diagram(const Output& output, const std::vector<TraceEvent>& events) {
    const std::vector<TraceEvent> rows = ladder_rows(events);
    if (rows.empty()) return {};
    const Diagram diagram(output, rows, /*labelled=*/false);
    std::string text = diagram.head(brief_time(rows.front().wall).size() + 1);
    for (const TraceEvent& event : rows) text += diagram.brief_row(event);
    return text + ladder_legend(rows);
}

}  // namespace raftbus::observe
