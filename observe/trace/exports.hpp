// SPDX-License-Identifier: MPL-2.0
// exports: a trace as a tree, and in the formats of other tools (docs/operations/tracing.md). Pure.
//
// All take events in their merged order. Either event of a message may be missing, and a node that
// has restarted uses its messages' numbers again.
#pragma once

#include <string>
#include <vector>

#include "base/program/output.hpp"
#include "messages/trace.hpp"

namespace raftbus::observe {

// Each message below its cause. Only a cause with several effects indents them.
std::string as_tree(const std::vector<TraceEvent>& events);
// The same tree in the form for terminals (brief.hpp).
std::string as_brief_tree(const Output& output, const std::vector<TraceEvent>& events);
// A sequence diagram of the first 400 messages, or as many as Mermaid's limit of text allows.
std::string as_mermaid(const std::vector<TraceEvent>& events);
// For ShiViz's default parser: each actor is a host with a vector clock.
std::string as_shiviz(const std::vector<TraceEvent>& events);
// Perfetto's protobuf: a track for each actor, and a flow for each message.
std::string as_perfetto(const std::vector<TraceEvent>& events);
// OTLP's JSON: a span for the request, and one for each message, from sending to handling. There is
// at least one event (CHECKed).
std::string as_otlp(const std::vector<TraceEvent>& events, RequestId request);

}  // namespace raftbus::observe
