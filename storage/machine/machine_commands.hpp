// SPDX-License-Identifier: MPL-2.0
// machine_commands: executes the entries of the log that concern the user's machine, and stores the
// events that the machine publishes.
#pragma once

#include <memory>
#include <string_view>
#include <utility>

namespace raftbus {

struct Command;
struct OutcomeNote;
class CommandExecution;
class KeyWriter;

// The command must be valid, and be an `apply`, an `announce` or a `load`. Without a machine it
// does nothing. The machine runs at once, and the result stores its events. Throws MachineFailed.
std::unique_ptr<CommandExecution> execute_on_machine(const Command& command, KeyWriter& keys);
// Does the same for a tick. Returns null unless the machine's wake time has come.
std::unique_ptr<CommandExecution> wake_machine_if_due(KeyWriter& keys);

// Each event has an outcome note of the kind `detail`, because the log does not contain the event.
// Returns the key and the value in such a note.
std::pair<std::string_view, std::string_view> published_in(const OutcomeNote& detail);

}  // namespace raftbus
