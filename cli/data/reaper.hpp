// SPDX-License-Identifier: MPL-2.0
// reaper: the small process between `raftbus lock` and its command.
//
// The reaper adopts the command's orphans, and ends all of them in time, even if its parent is
// stopped or dead. The parent sends orders over a socket, and gets reports. As under flock(1), the
// command inherits a descriptor, and its work lasts until all processes have closed it.
//
// Invariant: if the reaper has terminated the command, it exits only when no descendant is left
// that it may signal. If the command has ended otherwise, only the descriptor's holders count.
// Must not know: locks and the cluster.
#pragma once

#include <signal.h>

#include <array>

#include "base/types.hpp"

namespace raftbus::cli {

// The times at which all processes get SIGTERM and SIGKILL, unless a later order postpones them.
struct CommandDeadlines {
    Moment terminate, kill;
    bool operator==(const CommandDeadlines&) const = default;
};

// A signal that the parent has received.
struct ReceivedSignal {
    int number = 0;
    bool reached_witness = false;  // Another process in the parent's group has got it too.
    bool during_wait = false;      // The parent had read a report of awaited processes before.
};

struct ReaperOrder {
    CommandDeadlines deadlines;
    ReceivedSignal signal{};  // Its number is zero if there is none.
    bool terminate = false;   // All processes must end now.
};

struct CommandEnding {
    int status = 0;              // The command's exit status, or 128 + the number of its signal.
    int signal = 0;              // The signal that `status` stands for, or zero after an exit.
    int start_error = 0;         // The errno if the command could not be started.
    bool cut_short = false;      // An order or a deadline has ended the work.
    bool has_survivors = false;  // Some processes may not be signalled, and still run.
};

// The reaper sends at most one report of awaited processes, and then the final report.
struct ReaperReport {
    bool is_final = false;
    CommandEnding ending{};           // It is set in the final report.
    std::array<char, 200> awaited{};  // Otherwise: "xz (PID 17)", with a zero byte at its end.
};

struct CommandLaunch {
    char* const* words;
    char* const* variables;
    sigset_t blocked_signals;
    int inherited_end;  // The end of a pipe that the command inherits. It closes on exec so far.
    int watched_end;    // The other end of that pipe, for writing.
};

// Runs the command after the first order, and then exits. Call it in a new child process that
// blocks all signals.
[[noreturn]] void become_reaper(int socket, const CommandLaunch& launch);

}  // namespace raftbus::cli
