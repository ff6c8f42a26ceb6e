// SPDX-License-Identifier: MPL-2.0
// memory_limit: how much memory this process may use.
#pragma once

#include <cstdint>
#include <filesystem>

namespace raftbus {

// The least of the machine's memory, the limit on this process's data segment, and the limits of
// its control group and that group's ancestors. `root` is where /proc and /sys are mounted.
std::uint64_t memory_limit(const std::filesystem::path& root = "/");

}  // namespace raftbus
