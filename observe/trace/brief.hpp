// SPDX-License-Identifier: MPL-2.0
// brief: the form of a trace for terminals: one line per step, with the fields of the Raft paper.
//
// Owns: which fields are shown under which names, and which events are steps.
#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include "base/program/output.hpp"
#include "messages/trace.hpp"
#include "observe/trace/draw.hpp"

namespace raftbus::observe {

// True on a terminal, unless the user has chosen a format with -o.
bool prefers_brief(const Output& output);
// The terminal's width, or 80 if it is unknown.
std::size_t brief_columns(const Output& output);

// "14:02:11.048"
std::string brief_time(WallTime wall);

// Returns the main fields among a message's details, such as {"term=7", "voteGranted=yes"}.
std::vector<std::string> brief_fields(std::string_view type, std::string_view details);
// Returns all of the details, with the paper's names for the fields that have one.
std::string with_paper_names(std::string_view type, std::string_view details);
// Does that for a terminal. A pipe keeps the names that programs read.
std::string details_for(const Output& output, std::string_view type, std::string_view details);
// Splits a mark's details where a line may break, which is never inside a key.
std::vector<std::string> brief_mark_words(std::string_view details);
// Returns the main fields of a message, or the details and the facts of a mark.
std::vector<std::string> brief_words(const TraceEvent& event);

// The heading for brief_line() with a depth of 0.
std::string brief_heading(const Output& output);
// "14:02:11.048 n1-42   n1→n2 replicator    Propose term=7", with a line break at the end. The
// actor is the receiver. Fields that do not fit continue on another line. `branch` precedes the
// nodes, for the tree view.
std::string brief_line(const Output& output, const TraceEvent& event, std::string_view branch = {});

// Recognizes the second event of a message, which is traced when it is sent and when it is handled.
// Invariant: each generation holds at most kGenerationMax messages, so lost messages are forgotten.
class RepeatedMessages {
public:
    bool includes(const TraceEvent& event);

private:
    static constexpr std::size_t kGenerationMax = 50'000;
    // The type is part of the key, because a restarted node uses its message numbers again.
    using Generation = std::map<std::pair<MessageId, std::string>, TraceKind>;
    Generation newer_, older_;  // The messages of which one event has been seen.
};

// Recognizes the events that are not steps of a user's request: the results at nodes where no
// client waits for them, the news that the leader was heard, a node's own reads, and optionally the
// SESSION request with which a client prepares its first write. Invariant: at most kSessionsMax
// sessions are remembered.
class SideSteps {
public:
    explicit SideSteps(bool with_sessions) : with_sessions_(with_sessions) {}

    // Events must come in order: a request's first mark comes before its messages.
    bool includes(const TraceEvent& event);

private:
    static constexpr std::size_t kSessionsMax = 10'000;
    bool with_sessions_;
    std::set<RequestId> sessions_;
};

}  // namespace raftbus::observe
