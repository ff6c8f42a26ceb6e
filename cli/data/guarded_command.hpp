// SPDX-License-Identifier: MPL-2.0
// guarded_command: a child process that does not outlive this one.
//
// Owns: its start, its signals and its end. Must not know: why it may run.
#pragma once

#include <sys/types.h>

#include <chrono>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "os/clock.hpp"

namespace raftbus::cli {

class GuardedCommand {
public:
    using Clock = BootClock;
    using Variables = std::vector<std::pair<std::string, std::string>>;

    // Starts the command with these variables in addition to the environment. If this process dies
    // for any reason, the kernel kills the command. Throws Failure if it cannot be started: exit
    // status 127 if there is no such command, 126 if it is not executable.
    GuardedCommand(const std::vector<std::string>& words, const Variables& variables);
    // Kills it if it still runs.
    ~GuardedCommand();
    GuardedCommand(const GuardedCommand&) = delete;
    GuardedCommand& operator=(const GuardedCommand&) = delete;

    // Waits until the command has ended, `until` is reached, or this process gets a signal. Returns
    // the exit status, or 128 + the signal's number if a signal ended the command; nullopt while it
    // runs.
    std::optional<int> wait(Clock::time_point until);
    void send(int signal);
    // It becomes readable when the command has ended. It is -1 on a kernel without pidfd.
    int descriptor() const { return ended_; }

private:
    pid_t child_ = 0;  // 0: it has ended, and its pid may be reused
    int ended_ = -1;   // a pidfd, to be polled; -1: none
    std::optional<int> status_;
};

}  // namespace raftbus::cli
