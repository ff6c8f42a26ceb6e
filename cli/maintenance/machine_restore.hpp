// SPDX-License-Identifier: MPL-2.0
// machine_restore: writes the user's machine of a backup into a cluster.
//
// The nodes load the stored bytes themselves, so the restoring program needs no machine.
#pragma once

#include "cli/maintenance/state_copy.hpp"
#include "cli/verb.hpp"

namespace raftbus::cli::moving {

// Returns the version in force of the backup's machine. Throws Failure.
std::uint64_t machine_version_in(const StateCopy& copy);

// Throws Failure unless the cluster can take the backup's machine, or neither has a machine.
// Only reads the cluster.
void check_machine(Session& session, const StateCopy& copy);

// Replaces the state of the cluster's machine in one step. Returns false, and does nothing, if the
// backup has no machine or its machine has executed no command. Throws Failure.
bool restore_machine(Session& session, const StateCopy& copy);

}  // namespace raftbus::cli::moving
