// SPDX-License-Identifier: MPL-2.0
// traced_request: shows the paths of a command's requests through all actors and nodes.
#pragma once

#include "cli/verb.hpp"

namespace raftbus::cli {

inline constexpr OptionSpec kTraceRequests{
    .name = "trace", .help = "show the request's path through the actors and nodes"};

// The headline of a path shortens a value to this width.
inline constexpr std::size_t kTracedValueColumns = 40;

// Runs the verb, and prints the path of each of its first eight requests as the reply arrives. As
// JSON, the paths replace the verb's own output. Throws as the verb does, and Failure{refused} if
// no node publishes a trace.
Exit run_traced(const Verb& verb, Session& session);

}  // namespace raftbus::cli
