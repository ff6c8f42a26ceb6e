// SPDX-License-Identifier: MPL-2.0
// path: the path of one client request through actors and nodes, from its trace events.
//
// Owns: which messages belong to the request, when each was sent by one common clock, which of them
// the reply had to wait for, and how the path is drawn. Must not know: sockets, what the messages
// mean beyond their names.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "base/program/output.hpp"
#include "messages/trace.hpp"

namespace raftbus::observe {

// One message, or one mark of an actor.
struct Hop {
    MessageId message;
    MessageId cause;
    NodeId node;        // the receiver's node
    ActorName actor{};  // the receiver; for messages to the bus, the sender
    NodeId from;        // the sender's node
    std::string type;   // the message's name; for a mark, its first word
    std::string details;
    std::vector<std::string> facts = {};  // Of a mark: the sender, or the cause of a failure.
    std::int64_t at_us = 0;               // when it was sent, since the request's first event
    std::int64_t step_us = 0;             // since its cause was handled: the sender's own time
    std::int64_t transit_us = 0;          // until it was handled: queue, or network
    std::int64_t worked_us = 0;           // from its handling to the first message sent in response
    bool handled = false;
    bool timed = false;       // `transit_us` is known, and contains no difference between clocks
    bool waited_for = false;  // on the chain of causes that ends in the reply
    bool mark = false;
    bool crosses() const { return from != node; }
};

struct TracePath {
    std::vector<TraceEvent> events;  // those of the request, and the causes that led to them
    std::vector<Hop> hops;           // in the order of at_us
    std::int64_t total_us = 0;       // to the reply's sending, or else to the last hop
    bool stalled = false;  // The request has no reply, or has failed while it was waiting.
    std::int64_t clocks_shifted_us =
        0;  // by how much the most deviating node's clock was corrected
};

// `events` may include those of other requests, in any order.
TracePath trace_path(const std::vector<TraceEvent>& events, RequestId request);

// One line per hop up to the reply, and then either the slowest step and what was not waited for,
// or what a stalled request was waiting for.
std::string draw_path(const Output& output, const TracePath& path);
// The form for terminals (brief.hpp). It omits minor steps and fields, but no part of a key.
std::string draw_brief_path(const Output& output, const TracePath& path);

}  // namespace raftbus::observe
