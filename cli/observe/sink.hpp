// SPDX-License-Identifier: MPL-2.0
// sink: what becomes of ordered events: they are filtered, counted, and then shown or written.
//
// Owns: the options --view, --write, --count and --all. Must not know: whether the events are live,
// recorded, or from a file.
#pragma once

#include "cli/observe/values.hpp"
#include "cli/verb.hpp"
#include "observe/trace/brief.hpp"
#include "observe/trace/file.hpp"
#include "observe/trace/filter.hpp"
#include "observe/trace/housekeeping.hpp"
#include "observe/trace/merge.hpp"

namespace raftbus::cli {

// The type of an event whose text says what is missing of its node. No filter removes it.
inline constexpr std::string_view kGapType = "Gap";
inline OrderedEvent trace_gap(NodeId node, std::string text) {
    return {{.node = node, .type = std::string(kGapType), .text = std::move(text)}};
}

// Returns the filter that the options select, for the form in which the events will be shown.
TraceFilter trace_filter_of(const Session& session);

class TraceSink {
public:
    // `most`: events, unless --count is given.
    explicit TraceSink(Session& session, std::uint64_t most = UINT64_MAX);

    void add(const OrderedEvent& ordered);
    TraceWriter* file() { return file_ ? &*file_ : nullptr; }  // null without --write
    bool full() const { return left_ == 0; }
    void flush();
    // Draws the views that need all events. `rate`: that the nodes were held to.
    void finish(std::uint64_t rate = 0);

private:
    bool passes(const TraceEvent& event);
    void show(const TraceEvent& event);
    RequestId drawn_request() const;
    void draw_request();
    void note_gap(const TraceEvent& at, const std::string& text);

    const Output& output_;
    TraceFilter filter_;
    const std::string view_;
    const bool brief_;  // The form for terminals is used (observe/trace/brief.hpp).
    const RequestName request_;
    // Each of these recognizes events to hide, or is nullopt if those events are shown.
    std::optional<Housekeeping> housekeeping_;
    std::optional<Housekeeping> polls_;  // It sees only marks, also those that the filter rejects.
    std::optional<SideSteps> side_steps_;
    std::optional<RepeatedMessages> repeated_;
    bool has_shown_ = false;  // At least one event has passed.
    std::uint64_t left_;
    std::optional<EntryValues> values_;
    std::optional<TraceWriter> file_;
    std::vector<TraceEvent> to_draw_;
    std::set<NodeId> fell_short_;
    std::map<NodeId, std::uint64_t> since_progress_;  // events
};

}  // namespace raftbus::cli
