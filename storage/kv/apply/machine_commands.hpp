// SPDX-License-Identifier: MPL-2.0
// machine_commands: executes the entries of the log that concern the user's machine, and stores the
// events that the machine publishes.
#pragma once

#include <memory>

#include "storage/commands/actions.hpp"
#include "storage/kv/apply/key_writer.hpp"

namespace raftbus {

using MachineAction =
    std::variant<commands::ApplyToMachine, commands::AnnounceMachine, MachinePiece>;

// Without a machine, the command does nothing. The machine runs at once, and the result stores its
// events. Throws MachineFailed.
std::unique_ptr<CommandExecution> execute_on_machine(const Command& command,
                                                     const MachineAction& action, KeyWriter& keys);
// Does the same for a tick. Returns null unless the machine's wake time has come.
std::unique_ptr<CommandExecution> wake_machine_if_due(KeyWriter& keys);

}  // namespace raftbus
