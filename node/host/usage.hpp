// SPDX-License-Identifier: MPL-2.0
// usage: what a node uses of its machine, as the kernel reports it. Thread-safe.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "base/types.hpp"

namespace raftbus::node {

struct DiskUsage {
    std::uint64_t state_bytes = 0;
    std::uint64_t free_bytes = 0, size_bytes = 0;  // These describe the whole file system.
};

// Returns nullopt if the file system fails, or if several calls already wait for it.
std::optional<DiskUsage> disk_usage(const std::string& data_directory);

std::uint64_t resident_bytes();
std::uint64_t thread_count();

}  // namespace raftbus::node
