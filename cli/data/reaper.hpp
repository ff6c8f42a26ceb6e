// SPDX-License-Identifier: MPL-2.0
// reaper: the small process between `raftbus lock` and its command.
//
// The reaper adopts the command's orphans, and ends all of them in time, even if its parent is
// stopped or dead. The parent sends orders over a socket, and gets one report.
//
// Invariant: the reaper exits only when no descendant is left that it may signal.
// Must not know: locks and the cluster.
#pragma once

#include "base/types.hpp"

namespace raftbus::cli {

// The times at which all processes get SIGTERM and SIGKILL, unless a later order postpones them.
struct CommandDeadlines {
    Moment terminate, kill;
    bool operator==(const CommandDeadlines&) const = default;
};

struct ReaperOrder {
    CommandDeadlines deadlines;
    int signal = 0;          // The command itself gets this signal, unless it is zero.
    bool terminate = false;  // All processes must end now.
};

struct CommandEnding {
    int status = 0;              // The command's exit status, or 128 + the number of its signal.
    int start_error = 0;         // The errno if the command could not be started.
    bool cut_short = false;      // An order or a deadline has ended the work.
    bool has_survivors = false;  // Some processes may not be signalled, and still run.
};

// Runs the command and then exits. Call it in a new child process.
[[noreturn]] void become_reaper(int socket, char* const* words, char* const* variables,
                                CommandDeadlines deadlines);

}  // namespace raftbus::cli
