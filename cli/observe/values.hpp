// SPDX-License-Identifier: MPL-2.0
// values: what `trace --values` adds to a line that names entries of the log.
//
// No value passes a trace port. They are read with LOG, under the caller's own key, so the gateway
// decides who sees them. Must not know: how lines are shown.
#pragma once

#include <map>

#include "clients/cpp/blocking/client.hpp"
#include "messages/trace.hpp"

namespace raftbus::cli {

class EntryValues {
public:
    // Throws Failure if the client may not read the log.
    explicit EntryValues(blocking::Client& client);

    // " | 1041 set colour = red | …" for the first few entries of an Append, AppendEntries or
    // Apply; empty for other events.
    std::string of(const TraceEvent& event);

private:
    std::string text_of(EntryId entry);
    void fetch(LogIndex from);

    blocking::Client& client_;
    std::map<std::pair<LogIndex, Term>, std::string> known_;
    std::chrono::steady_clock::time_point next_attempt_;  // after one that failed
};

}  // namespace raftbus::cli
