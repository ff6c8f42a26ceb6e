// SPDX-License-Identifier: MPL-2.0
#include "cli/observe/sink.hpp"

#include <fmt/format.h>

#include "messages/text.hpp"
#include "observe/trace/diagram.hpp"
#include "observe/trace/draw.hpp"
#include "observe/trace/exports.hpp"
#include "observe/trace/path.hpp"
#include "toolkit/display.hpp"
#include "toolkit/json.hpp"

namespace raftbus::cli {
TraceSink::TraceSink(Session& session, std::uint64_t most)
    : output_(session.output),
      filter_(TraceFilter::from(session.options)),
      view_(session.options.text("view", "text")),
      request_(request_from_text(session.options.text("request")).value_or(RequestId())),
      left_(session.options.number("count").value_or(most)) {
    if (session.options.on("values")) values_.emplace(*session.client);
    if (session.options.given("write")) file_.emplace(session.options.text("write"));
    if (!filter_.hides_heartbeats() || session.options.given("type")) return;
    // Files, JSON and exports feed programs, which follow chains of causes through all messages.
    if (!file_ && output_.format != Format::json && (view_ == "text" || view_ == "ladder"))
        hidden_.emplace();
    output_.note(fmt::format("heartbeats {}are hidden; use --heartbeats to show them",
                             hidden_ ? "and other housekeeping messages " : ""));
}

void TraceSink::add(const OrderedEvent& ordered) {
    const TraceEvent& event = ordered.event;
    if (full()) return;
    if (ordered.lost_before > 0)
        note_gap(event, fmt::format("{} events were dropped", ordered.lost_before));
    if (event.type == kGapType) return note_gap(event, event.text);
    ++since_progress_[event.node];
    if (event.type == kTraceProgress) {
        since_progress_[event.node] = 0;
        if (!event.text.empty() && fell_short_.insert(event.node).second)
            note_gap(event, event.text);
        return;
    }
    // A path needs the causes, too, which may serve other requests.
    if (view_ != "path" && !filter_.wants(event)) return;
    if (hidden_ && hidden_->includes(event)) return;
    --left_;
    if (!values_) return show(event);
    TraceEvent with_values = event;
    with_values.text += values_->of(event);
    show(with_values);
}

void TraceSink::show(const TraceEvent& event) {
    if (file_)
        file_->add(event);
    else if (view_ != "text")
        to_draw_.push_back(event);
    else if (output_.format == Format::json)
        output_.out << to_json(event_record(event)) << '\n';
    else
        output_.out << event_line(output_, event) << '\n';
}

void TraceSink::note_gap(const TraceEvent& at, const std::string& text) {
    output_.note(fmt::format("n{}: {}", at.node.value, escaped(text)));
    if (file_)
        file_->add({.node = at.node, .wall = at.wall, .type = std::string(kGapType), .text = text});
}

void TraceSink::flush() {
    if (file_) file_->flush();
    output_.out.flush();
}

void TraceSink::finish(std::uint64_t rate) {
    for (const auto& [node, events] : since_progress_)
        if (rate > 0 && events >= rate && !full())
            note_gap({.node = node},
                     "it reached --rate in the last second; later events of that second are not "
                     "counted");
    if (view_ == "ladder")
        output_.out << draw_diagram(
            output_, to_draw_, [](const TraceEvent& event) { return time_of_day(event.wall); });
    if (view_ == "tree") output_.out << as_tree(to_draw_);
    if (view_ == "mermaid") output_.out << as_mermaid(to_draw_);
    if (view_ == "shiviz") output_.out << as_shiviz(to_draw_);
    if (view_ == "perfetto") output_.out << as_perfetto(to_draw_);
    if (view_ == "otlp") {
        if (to_draw_.empty())
            throw Failure(Exit::answered_no, "there are no events for " + to_text(request_));
        output_.out << as_otlp(to_draw_, request_);
    }
    if (view_ == "path") {
        if (std::ranges::none_of(to_draw_, [&](const TraceEvent& event) {
                return event.request == request_ && event.kind == TraceKind::mark;
            }))
            throw Failure(Exit::answered_no,
                          "the file does not show how " + to_text(request_) + " began",
                          "a path needs an unfiltered file from raftbus trace record");
        output_.out << draw_path(output_, trace_path(to_draw_, request_));
    }
    flush();
}

}  // namespace raftbus::cli
