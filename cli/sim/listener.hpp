// SPDX-License-Identifier: MPL-2.0
// listener: what happens in a simulation, as text and as trace events.
//
// Owns: what counts as news. Must not know: where it is shown.
#pragma once

#include <functional>
#include <string>

#include "sim/world.hpp"

namespace raftbus::cli {

struct SimNews {
    Duration at{};  // since the run's beginning
    std::string text;
    bool detail = false;  // shown only with --verbose
};

class SimListener final : public sim::Observer {
public:
    std::function<void(const SimNews&)> news;         // empty: not wanted
    std::function<void(const TraceEvent&)> messages;  // empty: actors do not trace
    std::function<void(NodeId, recording::Part, std::string_view)>
        steps;  // empty: nothing is recorded

    bool records() const override { return steps != nullptr; }
    void on_recorded(NodeId node, recording::Part part, std::string_view step) override {
        if (steps) steps(node, part, step);
    }
    bool traces() const override { return messages != nullptr; }
    void on_trace(const TraceEvent& event) override { messages(event); }
    void on_log(Moment at, Address from, LogLevel level, std::string_view text) override;
    void on_event(Moment at, std::string_view text) override;
};

// Since the run's beginning.
Duration time_of(const TraceEvent& event);

// "12.345": seconds.
std::string seconds_text(Duration time);
// "12.345678", aligned to the right: for the front of a line about a message.
std::string message_time(const TraceEvent& event);
// "   12.345  n2 is killed"
std::string news_line(const SimNews& news);

}  // namespace raftbus::cli
