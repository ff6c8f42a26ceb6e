// SPDX-License-Identifier: MPL-2.0
// draw: one event as one line, or as one JSON object; and the name of its message.
#pragma once

#include <string>

#include "base/program/output.hpp"
#include "messages/trace.hpp"

namespace raftbus::observe {

// These return the two ends of the event's message. For a mark, both are its own actor.
inline Address sender_of(const TraceEvent& event) {
    return event.kind == TraceKind::handled ? event.other : Address{event.node, event.actor};
}
inline Address receiver_of(const TraceEvent& event) {
    return event.kind == TraceKind::sent ? event.other : Address{event.node, event.actor};
}

// "n1.gateway#42"; empty if there is no message.
std::string message_name(const MessageId& id);

std::string time_of_day(WallTime wall);

// "14:02:11.048123 n1 replicator    → n2.replicator    AppendEntries term=7 …"
std::string event_line(const Output& output, const TraceEvent& event);
// The same, with `time` at its front instead of the time of day.
std::string event_line(const Output& output, const TraceEvent& event, std::string_view time);

// Returns what follows a mark's text in every view: the sender of a request, or the cause of a
// failure. A line may break between two words.
std::vector<std::string> fact_words(const TraceEvent& event);
// Returns the event's text, followed by those words.
std::string whole_text(const TraceEvent& event);

Value event_record(const TraceEvent& event);

// The colour of an actor, the same everywhere.
Colour colour_of(ActorName actor);

// An event's text without the message's name at its front.
std::string_view details_of(const TraceEvent& event);

}  // namespace raftbus::observe
