// SPDX-License-Identifier: MPL-2.0
// store_commands: the commands on leases, quotas and settings.
//
// Owns: what each of them does, and answers. Must not know: sessions' numbers, who may do what.
#pragma once

#include <memory>

#include "storage/commands/actions.hpp"
#include "storage/kv/apply/key_writer.hpp"

namespace raftbus {

using StoreAction =
    std::variant<commands::GrantLease, commands::GrantChosenLease, commands::RestoreLease,
                 commands::RenewLeases, commands::RevokeLease, commands::SetQuota,
                 commands::SetBackendQuota, commands::RaiseAlarm, commands::DisarmAlarms,
                 commands::ChangeSetting, commands::CompactHistory>;

// Executes the action at the writer's revision. Its command and the writer must outlive the result.
std::unique_ptr<CommandExecution> execute_on_store(StoreAction action, auth::Caller caller,
                                                   KeyWriter& keys);

}  // namespace raftbus
