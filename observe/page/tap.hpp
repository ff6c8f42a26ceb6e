// SPDX-License-Identifier: MPL-2.0
// tap: receives one class of trace events from all nodes, for the web UI.
//
// Owns: the classes and their rates. Must not know: how the events are shown.
#pragma once

#include <map>
#include <optional>

#include "observe/page/feed.hpp"
#include "observe/trace/source.hpp"

namespace raftbus::observe::page {

// Each class has a rate of its own, so that no class crowds out another.
enum class EventClass : std::uint8_t { elections, requests, others };

// All taps of one class send the same query, even from different processes. A node's socket reports
// equal subscriptions only once, so any number of web UIs take three of the node's queries.
//
// Invariant: a node's events are passed on from its first Progress event. The requests before that
// event come from the node's memory instead, so no request is reported twice.
class Tap {
public:
    // `like` must outlive this object.
    Tap(const blocking::Client& like, EventClass wanted);

    // Adds the events that have arrived since the last call. Throws Failure if a node refuses the
    // credential.
    void drain(const Look& look, Happenings& into);

private:
    struct Stream {
        std::optional<std::int64_t> begin_us;  // The steady time of the first Progress event.
        bool recalled = false;                 // The node has been asked for its earlier requests.
        std::uint64_t progress = 0;            // The sequence of the latest Progress event, or 0.
        std::uint64_t counted = 0;             // The events up to this sequence are accounted for.
        int silent_frames = 0;                 // Frames without events, although the node answered.
        Duration clock_ahead{};
        std::string refusal;  // Why the node does not serve the query; empty if it does.
    };

    void subscribe(const Look& look);
    void note_progress(const TraceEvent& progress, Happenings& into);
    void recall_requests(const Look& look, Happenings& into);
    void add_event(TraceEvent event, Happenings& into);

    const blocking::Client& like_;
    const EventClass wanted_;
    std::optional<TraceSource> source_;        // It always has a value.
    std::map<std::uint64_t, Stream> streams_;  // By node.
};

}  // namespace raftbus::observe::page
