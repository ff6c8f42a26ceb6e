// SPDX-License-Identifier: MPL-2.0
// sink: what becomes of ordered events: they are filtered, counted, and then shown or written.
//
// Owns: the options --view, --write, --count, --errors and --all. Must not know: whether the events
// are live, recorded, or from a file.
#pragma once

#include "cli/observe/values.hpp"
#include "cli/verb.hpp"
#include "node/trace_file.hpp"
#include "observe/trace/brief.hpp"
#include "observe/trace/failed_requests.hpp"
#include "observe/trace/filter.hpp"
#include "observe/trace/folding.hpp"
#include "observe/trace/housekeeping.hpp"
#include "observe/trace/merge.hpp"

namespace raftbus::cli {

// The type of an event whose text says what is missing of its node. No filter removes it.
inline constexpr std::string_view kGapType = "Gap";
inline observe::OrderedEvent trace_gap(NodeId node, std::string text) {
    return {{.node = node, .type = std::string(kGapType), .text = std::move(text)}};
}

// Returns the filter that the options select, for the form in which the events will be shown.
observe::TraceFilter trace_filter_of(const Session& session);

class TraceSink {
public:
    // `most`: events, unless --count is given.
    explicit TraceSink(Session& session, std::uint64_t most = UINT64_MAX);

    void add(const observe::OrderedEvent& ordered);
    node::TraceWriter* file() { return file_ ? &*file_ : nullptr; }  // null without --write
    bool full() const { return left_ == 0; }
    // While a node of --node is silent, the events of its peers stand in for its own.
    void set_silent(NodeId node, bool silent);
    // Prints what has been added. Repetitions that come later are counted on a line of their own.
    void flush();
    // Draws the views that need all events. `rate`: that the nodes were held to.
    void finish(std::uint64_t rate = 0);

private:
    void add_failure(const std::vector<TraceEvent>& events);
    void offer(const TraceEvent& event);
    bool passes(const TraceEvent& event);
    void show(TraceEvent event);
    void show_counts(const std::vector<observe::Folding::Count>& counts);
    void print_lines();
    RequestId drawn_request() const;
    void draw_request();
    void note_gap(const TraceEvent& at, const std::string& text);

    const Output& output_;
    observe::TraceFilter filter_;
    const std::string view_;
    const bool brief_;  // The form for terminals is used (observe/trace/brief.hpp).
    const observe::RequestName request_;
    // Each of these recognizes events to hide, or is nullopt if those events are shown.
    std::optional<observe::Housekeeping> housekeeping_;
    std::optional<observe::Housekeeping>
        polls_;  // It sees only marks, also those that the filter rejects.
    std::optional<observe::SideSteps> side_steps_;
    std::optional<observe::RepeatedMessages> repeated_;
    std::optional<observe::Folding> folding_;
    std::optional<observe::FailedRequests> failed_;
    RequestId newest_wanted_;  // A path shows this request if --request names none.
    std::set<NodeId> silent_;
    std::set<RequestId> begun_;  // These requests were shown, and have no reply yet.
    std::set<MessageId> drawn_;  // A ladder has these messages, and awaits their arrival.
    std::map<std::size_t, std::string> headlines_;  // Each precedes the line with that number.
    std::size_t printed_ = 0;                       // The number of lines before those in to_draw_.
    WallTime now_;                                  // The time of the latest event.
    bool has_shown_ = false;                        // At least one event has passed.
    std::uint64_t left_;
    std::optional<EntryValues> values_;
    std::optional<node::TraceWriter> file_;
    std::vector<TraceEvent> to_draw_;
    std::set<NodeId> fell_short_;
    std::map<NodeId, std::uint64_t> since_progress_;  // events
};

}  // namespace raftbus::cli
