// SPDX-License-Identifier: MPL-2.0
// scheduled_backups: renews the nodes' scheduled backups after a restore or an import.
#pragma once

#include "cli/verb.hpp"

namespace raftbus::cli {

// Asks every reachable node to write its next scheduled backup now. The keys are stored whether or
// not that succeeds, so a failure gives only a note.
void renew_scheduled_backups(Session& session);

}  // namespace raftbus::cli
