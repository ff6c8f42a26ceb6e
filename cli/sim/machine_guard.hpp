// SPDX-License-Identifier: MPL-2.0
// machine_guard: reports a user's machine that crashes or never returns in a simulated run.
#pragma once

#include <ctime>
#include <string>

#include "sim/simulation.hpp"
#include "storage/machine/machine_type.hpp"

namespace raftbus::cli {

// Returns a type whose instances note each call, so that a MachineGuard can name it.
MachineType with_noted_calls(const MachineType& type);

// Guards the calling thread while the object exists. After a fatal signal, or a call of the machine
// that uses five to ten seconds of CPU time, it prints the call and the command that repeats the
// run, and ends the process. It does nothing for a run without a machine.
class MachineGuard {
public:
    explicit MachineGuard(const sim::RunOptions& run);
    ~MachineGuard();
    MachineGuard(const MachineGuard&) = delete;
    MachineGuard& operator=(const MachineGuard&) = delete;

private:
    std::string replay_;  // It is empty for a run without a machine.
    timer_t timer_{};
    bool has_timer_ = false;
};

}  // namespace raftbus::cli
