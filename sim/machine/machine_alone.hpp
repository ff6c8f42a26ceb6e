// SPDX-License-Identifier: MPL-2.0
// machine_alone: the simulator's fast mode, which drives a user's machine without a cluster.
#pragma once

#include <cstdint>

#include "storage/machine/machine_type.hpp"

namespace raftbus::sim {

struct MachineAloneOptions {
    std::uint64_t commands = 10'000;   // 0 skips the fast mode.
    std::uint32_t oldest_version = 1;  // It is at most the machine's version.
    bool only = false;                 // The run ends without a cluster.
    // Programs before this version have no timer. It is 0 if the user has not stated a version.
    std::uint32_t timer_since = 0;
};

// Gives the machine several lives, each from its initial state. The lives begin in each supported
// version and are upgraded, and some get damaged commands. Adds each command to `checked`. Throws
// MachineMistake.
void run_machine_alone(const MachineType& type, const MachineAloneOptions& options,
                       std::uint64_t seed, std::uint64_t& checked);

}  // namespace raftbus::sim
