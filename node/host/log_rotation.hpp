// SPDX-License-Identifier: MPL-2.0
// log_rotation: sets a full log file aside, and deletes old ones, with the file names of etcd.
#pragma once

#include <chrono>
#include <cstdint>
#include <filesystem>

namespace raftbus::node {

struct LogRotation {
    std::uint64_t file_bytes = 100 << 20;
    // These two limits apply to the files that were set aside. Zero means no limit.
    std::uint64_t files_max = 0;
    std::chrono::days age_max{};
};

// Returns true if the file was full, and has been renamed. Throws filesystem_error.
bool rotate_if_full(const std::filesystem::path& file, const LogRotation& rotation);

}  // namespace raftbus::node
