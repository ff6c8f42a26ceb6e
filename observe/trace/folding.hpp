// SPDX-License-Identifier: MPL-2.0
// folding: counts the repetitions of a message, so that a terminal shows them as one line.
#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include "messages/trace.hpp"
#include "observe/trace/draw.hpp"

namespace raftbus::observe {

// Recognizes the messages whose brief line would differ from a recent line only in its time. The
// effect of a new message is new as well, and so is every change of a connection. A failure
// repeats another one if the request, the sender and the error are the same.
//
// Invariants: each repetition is in a count that is returned later. At most kRunsMax runs are open.
class Folding {
public:
    struct Count {
        TraceEvent last;
        std::size_t line;    // The line that the first message has got.
        std::string suffix;  // For the event's text: " | 40 times in 2.0 s".
    };

    // Takes one event of each message, in order. Returns true if the message is a repetition.
    // Otherwise the caller shows it as `line`.
    bool absorbs(const TraceEvent& event, std::size_t line);
    // Returns true if absorbs() would.
    bool repeats(const TraceEvent& event) const;
    // Returns the counts of the runs that have paused, and at growing intervals those of the
    // others.
    std::vector<Count> take_due(WallTime now);
    // Ends all runs.
    std::vector<Count> take_all();

private:
    static constexpr std::size_t kRunsMax = 2'000;
    struct Run {
        TraceEvent last;
        std::size_t line = 0;
        WallTime began;
        Duration report_after;  // From `began` to the next report.
        Duration longest_gap{};
        std::uint64_t count = 1, reported = 1;
    };

    void report(Run& run);
    void end_runs();

    std::map<std::string, Run> runs_;  // By their lines without the time.
    std::set<MessageId> news_;         // The messages that have begun those runs.
    std::vector<Count> due_;
};

}  // namespace raftbus::observe
