// SPDX-License-Identifier: MPL-2.0
// sink: what becomes of ordered events: they are filtered, counted, and then shown or written.
//
// Owns: the options --view, --write and --count. Must not know: whether the events are live,
// recorded, or from a file.
#pragma once

#include "cli/observe/values.hpp"
#include "cli/verb.hpp"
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
    void show(const TraceEvent& event);
    void note_gap(const TraceEvent& at, const std::string& text);

    const Output& output_;
    TraceFilter filter_;
    std::optional<Housekeeping> hidden_;  // nullopt: housekeeping is shown
    const std::string view_;
    const RequestId request_;
    std::uint64_t left_;
    std::optional<EntryValues> values_;
    std::optional<TraceWriter> file_;
    std::vector<TraceEvent> to_draw_;
    std::set<NodeId> fell_short_;
    std::map<NodeId, std::uint64_t> since_progress_;  // events
};

}  // namespace raftbus::cli
