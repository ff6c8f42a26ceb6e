// SPDX-License-Identifier: MPL-2.0
// store_commands: the commands on leases, quotas and settings.
//
// Owns: what each of them does, and answers. Must not know: sessions' numbers, who may do what.
#pragma once

#include <memory>

#include "storage/commands/command.hpp"
#include "storage/kv/apply/key_writer.hpp"

namespace raftbus {

// At the writer's revision. The command is of one of these kinds, and can be read; it and the
// writer must outlive the result.
std::unique_ptr<CommandExecution> execute_on_store(const Command& command, auth::Caller caller,
                                                   KeyWriter& keys);

}  // namespace raftbus
