// SPDX-License-Identifier: MPL-2.0
// machine_commands: executes the commands of the log that concern the user's machine.
#pragma once

#include "messages/local/state.hpp"

namespace raftbus {

struct Command;
class KeyWriter;

// The command must be valid, and be an `apply`, an `announce` or a `load`. Without a machine it
// does nothing. Throws MachineFailed.
CommandOutcome execute_on_machine(const Command& command, KeyWriter& keys);

}  // namespace raftbus
