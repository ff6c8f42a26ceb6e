// SPDX-License-Identifier: MPL-2.0
// verb: the part of `raftbus sim` that every program contains, for its help and its completion.
//
// The simulator itself is in a second program, raftbus-sim, so that a node neither contains it nor
// waits for it to be built.
#pragma once

#include <vector>

#include "cli/verb.hpp"

namespace raftbus::cli {

// This variable gives raftbus-sim the build id of the raftbus that started it. Recordings name that
// build, because its `raftbus replay` reads them.
inline constexpr const char* kSimCallerVariable = "RAFTBUS_SIM_CALLER";

std::vector<OptionSpec> sim_option_specs();

// Runs the command. A program links one of two definitions: sim_command.cpp simulates, and
// forward.cpp replaces the process with raftbus-sim.
Exit run_sim(Session& session);

}  // namespace raftbus::cli
