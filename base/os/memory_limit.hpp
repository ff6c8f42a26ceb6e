// SPDX-License-Identifier: MPL-2.0
// memory_limit: how much memory this process may use.
#pragma once

#include <cstdint>
#include <exception>
#include <filesystem>

namespace raftbus {

struct HostMemory {
    std::uint64_t machine = 0;  // The machine's physical memory in bytes.
    std::uint64_t limit = 0;    // The result of memory_limit().
};
HostMemory host_memory();

// The least of the machine's memory, the limit on this process's data segment, and the limits of
// its control group and that group's ancestors. `root` is where /proc and /sys are mounted.
std::uint64_t memory_limit(const std::filesystem::path& root = "/");

// If the process has little memory or a small budget, trades some speed of the allocator for a
// lower peak. Call this function before the process starts a thread.
void economize_memory(std::uint64_t budget);

// Returns the text of an exception. That of a failed allocation, or of a thread that cannot start,
// includes the next step.
const char* explain(const std::exception& error);

}  // namespace raftbus
