// SPDX-License-Identifier: MPL-2.0
// control_group: what the kernel reports about the control groups of this process.
#pragma once

#include <filesystem>
#include <string>
#include <vector>

#include "base/types.hpp"

namespace raftbus {

// Returns the directories of this process's groups and of their ancestors: those of version 2, and
// those of the controller in version 1. `root` is where /proc and /sys are mounted.
std::vector<std::filesystem::path> control_groups(const std::string& controller,
                                                  const std::filesystem::path& root);

// Returns for how long the CPU limits of these groups have held back their processes, as a sum over
// all CPUs.
Duration throttled_time(const std::filesystem::path& root = "/");

}  // namespace raftbus
