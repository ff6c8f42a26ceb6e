// SPDX-License-Identifier: MPL-2.0
// diagram: messages between nodes as a sequence diagram: a column per node, a line per message,
// the earliest at the top.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "base/program/output.hpp"
#include "messages/trace.hpp"

namespace raftbus::observe {

// What a line of the diagram begins with.
using TimeText = std::function<std::string(const TraceEvent&)>;

// Draws the events in which a node handled another node's message, in their order. Nodes without
// such a message have no column. Empty if there are no such events.
std::string draw_diagram(const Output& output, const std::vector<TraceEvent>& events,
                         const TimeText& time);

// These two forms also have rows for the requests of clients, and for the messages whose arrival is
// not among the events. The second one is for terminals: its columns are narrow, and the messages
// with their main fields are on the right.
std::string draw_ladder(const Output& output, const std::vector<TraceEvent>& events);
std::string draw_brief_diagram(const Output& output, const std::vector<TraceEvent>& events);

}  // namespace raftbus::observe
