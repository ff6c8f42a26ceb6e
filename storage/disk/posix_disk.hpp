// SPDX-License-Identifier: MPL-2.0
// posix_disk: the disk interface on a directory of a POSIX file system.
//
// Owns: the directory's lock, its files, the file that holds the reserve of room, and one
// background task that creates files of zeros ahead. Must not know: what the files hold.
#pragma once

#include <cstdint>
#include <memory>
#include <string>

#include "base/result.hpp"
#include "storage/disk/disk.hpp"

namespace raftbus {

// Only takes up room; its content means nothing.
inline constexpr const char* kReserveFile = "reserve";

struct PosixDiskOptions {
    std::uint64_t reserve_bytes = 0;  // of the reserve, as far as there is room for it
    bool direct_appends = true;       // past the page cache, where the file system supports it
};

// Opens the directory, creates it with its parents if it does not exist, and locks it until the
// Disk is destroyed. Files may be used from one thread at a time. The error names the obstacle:
// another process that holds the lock, with its id if that is known; permissions; a path that is
// not a directory.
Result<std::unique_ptr<Disk>> open_posix_disk(const std::string& directory,
                                              const PosixDiskOptions& options = {});

// Opens a directory for reading only; to change anything in it is a bug (CHECKed). It is locked
// too, so that no node starts on it meanwhile. Errors: see above.
Result<std::unique_ptr<Disk>> open_disk_to_read(const std::string& directory);

}  // namespace raftbus
