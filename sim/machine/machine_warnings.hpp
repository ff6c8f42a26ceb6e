// SPDX-License-Identifier: MPL-2.0
// machine_warnings: finds behavior of a user's machine that is often a mistake, but may be
// intended.
#pragma once

#include <string>
#include <vector>

#include "sim/machine/machine_alone.hpp"
#include "storage/machine/machine_type.hpp"

namespace raftbus::sim {

// Returns one sentence and its advice for each finding. The result depends on no seed. Throws
// MachineMistake if the machine cannot be created, or cannot draw a request.
std::vector<std::string> machine_warnings(const MachineType& type,
                                          const MachineAloneOptions& options);

}  // namespace raftbus::sim
