// SPDX-License-Identifier: MPL-2.0
// guarded_command: a command whose processes all end by a deadline, or with this process.
//
// Owns: the reaper, which runs the command, and the socket to it. If the reaper is killed, this
// process ends the command's processes itself. Must not know: why the command may run.
#pragma once

#include <sys/types.h>

#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "cli/data/reaper.hpp"
#include "cli/data/signal_witness.hpp"

namespace raftbus::cli {

class GuardedCommand {
public:
    using Variables = std::vector<std::pair<std::string, std::string>>;

    // Starts the command with these variables in addition to the environment. The variable
    // `descriptor_variable` has the number of the inherited descriptor. Throws Failure.
    GuardedCommand(const std::vector<std::string>& words, Variables variables,
                   const std::string& descriptor_variable, CommandDeadlines deadlines);
    // Terminates the processes that still run, and waits for them.
    ~GuardedCommand();
    GuardedCommand(const GuardedCommand&) = delete;
    GuardedCommand& operator=(const GuardedCommand&) = delete;

    void extend(CommandDeadlines deadlines);
    // Passes on a signal that this process has received, unless the command has got it too.
    void forward(int signal) const;
    void terminate() const { give({.deadlines = deadlines_, .terminate = true}); }

    // Returns nullopt while a process runs, and does not wait. Throws Failure if the command could
    // not be started: with exit status 127 if there is no such command, and with 126 otherwise.
    // Calls `on_wait` once, with their names, if the command has left processes that are awaited.
    std::optional<CommandEnding> ending(const std::function<void(const std::string&)>& on_wait);
    // It becomes readable when ending() has news.
    int descriptor() const { return socket_; }

private:
    void give(const ReaperOrder& order) const;

    const std::string program_;
    CommandDeadlines deadlines_;  // The reaper has been sent these.
    pid_t reaper_ = 0;
    int socket_ = -1;
    bool wait_reported_ = false;
    std::optional<SignalWitness> witness_;
};

}  // namespace raftbus::cli
