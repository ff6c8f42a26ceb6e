// SPDX-License-Identifier: MPL-2.0
#include "cli/observe/sink.hpp"

#include <fmt/format.h>

#include "base/program/display.hpp"
#include "base/program/json.hpp"
#include "base/program/terminal/flow.hpp"
#include "messages/text.hpp"
#include "observe/trace/diagram.hpp"
#include "observe/trace/draw.hpp"
#include "observe/trace/exports.hpp"
#include "observe/trace/path.hpp"

namespace raftbus::cli {
namespace {

bool uses_brief_form(const Session& session) {
    const std::string view = session.options.text("view", "text");
    return observe::prefers_brief(session.output) && !session.options.on("all") &&
           !session.options.given("write") &&
           (view == "text" || view == "ladder" || view == "tree" || view == "path");
}

}  // namespace

observe::TraceFilter trace_filter_of(const Session& session) {
    observe::TraceFilter filter = observe::TraceFilter::from(session.options);
    if (uses_brief_form(session)) filter.include_heartbeats_of_requests();
    return filter;
}

TraceSink::TraceSink(Session& session, std::uint64_t most)
    : output_(session.output),
      filter_(trace_filter_of(session)),
      view_(session.options.text("view", "text")),
      brief_(uses_brief_form(session)),
      request_(session.options.given("request")
                   ? observe::RequestName::parse("--request", session.options.text("request"))
                   : observe::RequestName()),
      left_(session.options.number("count").value_or(most)) {
    if (session.options.on("values")) values_.emplace(*session.client);
    if (session.options.given("write")) file_.emplace(session.options.text("write"));
    if (session.options.on("errors")) failed_.emplace();
    if (view_ == "path") polls_.emplace();
    const bool by_type = session.options.given("type");
    const bool hides_housekeeping = filter_.hides_heartbeats() && !by_type;
    if (brief_) {
        if (hides_housekeeping) housekeeping_.emplace();
        if (!by_type && !session.options.on("heartbeats"))
            side_steps_.emplace(/*with_sessions=*/hides_housekeeping);
        if (by_type && filter_.hides_heartbeats() && !filter_.wants_mark("Status") &&
            !filter_.wants_mark("KeepAlive"))
            polls_.emplace();
        if (view_ == "path") return;
        repeated_.emplace();
        folding_.emplace();
        output_.note(hides_housekeeping
                         ? "housekeeping and minor fields are hidden; use --all to show everything"
                         : "minor fields are hidden; use --all to show everything");
        return;
    }
    if (!hides_housekeeping) return;
    // Files, JSON and exports feed programs, which follow chains of causes through all messages.
    if (!file_ && output_.format != Format::json && (view_ == "text" || view_ == "ladder"))
        housekeeping_.emplace();
    output_.note(fmt::format("heartbeats {}are hidden; use --heartbeats to show them",
                             housekeeping_ ? "and other housekeeping messages " : ""));
}

void TraceSink::add(const observe::OrderedEvent& ordered) {
    const TraceEvent& event = ordered.event;
    if (full()) return;
    constexpr std::size_t kUnprintedMax = 50'000;
    if (view_ == "text" && to_draw_.size() >= kUnprintedMax) flush();
    if (ordered.lost_before > 0)
        note_gap(event, fmt::format("{} events were dropped", ordered.lost_before));
    // A gap without a time stands for a node that could not be traced.
    set_silent(event.node, event.type == kGapType && !event.wall);
    if (event.type == kGapType) return note_gap(event, event.text);
    now_ = event.wall;
    ++since_progress_[event.node];
    if (event.type == kTraceProgress) {
        since_progress_[event.node] = 0;
        if (!event.text.empty() && fell_short_.insert(event.node).second)
            note_gap(event, event.text);
        return;
    }
    failed_ ? add_failure(failed_->add(event)) : offer(event);
}

void TraceSink::set_silent(NodeId node, bool silent) {
    if (silent)
        silent_.insert(node);
    else
        silent_.erase(node);
}

// Many steps would separate a request from its failure, so a line with the cause precedes them.
void TraceSink::add_failure(const std::vector<TraceEvent>& events) {
    constexpr std::size_t kLinesWithoutHeadlineMax = 6;
    if (events.empty()) return;
    if (folding_ && folding_->repeats(events.back())) return offer(events.back());
    const std::size_t before = to_draw_.size();
    for (const TraceEvent& event : events) offer(event);
    if (view_ != "text" || to_draw_.size() <= before + kLinesWithoutHeadlineMax) return;
    const TraceEvent& reply = events.back();
    headlines_[printed_ + before] = hanging_paragraph(
        "",
        fmt::format("{} failed with {}{}{}", observe::short_request_text(reply.request),
                    reply.facts.error, reply.facts.explanation.empty() ? "" : ": ",
                    with_readable_utf8(reply.facts.explanation)),
        observe::brief_columns(output_));
}

void TraceSink::offer(const TraceEvent& event) {
    if (full() || !passes(event)) return;
    const bool is_ladder = view_ == "ladder";
    if (is_ladder && event.kind != TraceKind::mark && event.other.node == event.node) {
        has_shown_ = true;
        return;
    }
    if (repeated_ && repeated_->includes(event)) {
        if (drawn_.erase(event.message) > 0) to_draw_.push_back(event);
        return;
    }
    const bool may_fold = event.kind != TraceKind::mark || (failed_ && observe::is_reply(event));
    if (folding_ && may_fold && folding_->absorbs(event, printed_ + to_draw_.size())) return;
    if (is_ladder && event.kind == TraceKind::sent) drawn_.insert(event.message);
    --left_;
    show(event);
}

bool TraceSink::passes(const TraceEvent& event) {
    if (view_ == "path") {
        if (event.kind == TraceKind::mark && !polls_->includes(event) && filter_.wants(event))
            newest_wanted_ = event.request;
        return true;  // A path needs the causes, too, which may serve other requests.
    }
    // These two must see the mark that begins a request, even if the filter rejects it.
    if (polls_ && event.kind == TraceKind::mark && polls_->includes(event)) return false;
    const bool is_side_step = side_steps_ && side_steps_->includes(event);
    if (!filter_.wants(event)) {
        if (silent_.contains(observe::peer_in(event)))
            return filter_.wants_as_witness(event, /*with_heartbeats=*/true);
        // These forms join the two events of a message, so a peer's event adds no second line.
        if (!(brief_ || view_ == "ladder") ||
            !filter_.wants_as_witness(event, /*with_heartbeats=*/false))
            return false;
    }
    if (housekeeping_ && housekeeping_->includes(event)) return false;
    return !is_side_step;
}

void TraceSink::show(TraceEvent event) {
    constexpr std::size_t kBegunMax = 10'000;
    has_shown_ = true;
    if (values_) event.text += values_->of(event);
    if (file_) return file_->add(std::move(event));
    if (output_.format == Format::json) {
        output_.out << to_json(observe::event_record(event)) << '\n';
        return;
    }
    // A failure names its request and sender only if no earlier line has done that.
    if (begun_.size() == kBegunMax) begun_.clear();
    if (event.kind == TraceKind::mark && !observe::is_reply(event)) begun_.insert(event.request);
    if (observe::is_reply(event) && begun_.erase(event.request) > 0) event.facts.subject.clear();
    if (brief_ || view_ != "text")
        to_draw_.push_back(std::move(event));
    else
        output_.out << observe::event_line(output_, event) << '\n';
}

void TraceSink::show_counts(const std::vector<observe::Folding::Count>& counts) {
    for (const auto& [last, line, suffix] : counts)
        (line >= printed_ ? to_draw_.at(line - printed_) : to_draw_.emplace_back(last)).text +=
            suffix;
}

void TraceSink::print_lines() {
    show_counts(folding_->take_due(now_));
    for (const TraceEvent& event : std::exchange(to_draw_, {})) {
        if (printed_ == 0) output_.out << observe::brief_heading(output_);
        if (const auto headline = headlines_.extract(printed_++)) output_.out << headline.mapped();
        output_.out << observe::brief_line(output_, event);
    }
}

void TraceSink::note_gap(const TraceEvent& at, const std::string& text) {
    output_.note(fmt::format("n{}: {}", at.node.value, escaped(text)));
    if (file_)
        file_->add({.node = at.node, .wall = at.wall, .type = std::string(kGapType), .text = text});
}

void TraceSink::flush() {
    if (brief_ && view_ == "text") print_lines();
    if (file_) file_->flush();
    output_.out.flush();
}

void TraceSink::finish(std::uint64_t rate) {
    for (const auto& [node, events] : since_progress_)
        if (rate > 0 && events >= rate && !full())
            note_gap({.node = node},
                     "it reached --rate in the last second; later events of that second are not "
                     "counted");
    if (brief_ && !has_shown_ && view_ != "path")
        output_.note(
            failed_
                ? "no failed request matched; a write that got no session has no key in the trace"
                : "no event matched");
    if (folding_) show_counts(folding_->take_all());
    if (view_ == "ladder") {
        const std::string ladder = brief_ ? observe::draw_brief_diagram(output_, to_draw_)
                                          : observe::draw_ladder(output_, to_draw_);
        if (brief_ && has_shown_ && ladder.empty())
            output_.note("a ladder shows messages between nodes, but no such message matched");
        output_.out << ladder;
    }
    if (view_ == "tree")
        output_.out << (brief_ ? observe::as_brief_tree(output_, to_draw_)
                               : observe::as_tree(to_draw_));
    if (view_ == "mermaid") output_.out << observe::as_mermaid(to_draw_);
    if (view_ == "shiviz") output_.out << observe::as_shiviz(to_draw_);
    if (view_ == "perfetto") output_.out << observe::as_perfetto(to_draw_);
    if (view_ == "otlp" || view_ == "path") draw_request();
    flush();
}

// A short ID can match a request from each run of a node. The newest one is meant.
RequestId TraceSink::drawn_request() const {
    if (!request_) return newest_wanted_;
    for (auto event = to_draw_.rbegin(); event != to_draw_.rend(); ++event)
        if (request_.matches(event->request)) return event->request;
    return {};
}

void TraceSink::draw_request() {
    const RequestId request = drawn_request();
    if (view_ == "otlp") {
        if (!request)
            throw Failure(Exit::answered_no, "there are no events for " + request_.text());
        std::erase_if(to_draw_, [&](const TraceEvent& event) { return event.request != request; });
        output_.out << observe::as_otlp(to_draw_, request);
        return;
    }
    if (!request && !request_)
        throw Failure(Exit::answered_no, "no request matches",
                      "look further back, as in raftbus trace last 1m, or use fewer filters");
    if (!request || std::ranges::none_of(to_draw_, [&](const TraceEvent& event) {
            return event.request == request && event.kind == TraceKind::mark;
        }))
        throw Failure(Exit::answered_no,
                      "the trace does not show how " + request_.text() + " began",
                      "a path needs a recent request, or an unfiltered file from raftbus trace "
                      "record");
    const observe::TracePath path = observe::trace_path(to_draw_, request);
    output_.out << (brief_ ? observe::draw_brief_path(output_, path)
                           : observe::draw_path(output_, path));
}

}  // namespace raftbus::cli
