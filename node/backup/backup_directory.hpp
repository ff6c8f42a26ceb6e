// SPDX-License-Identifier: MPL-2.0
// backup_directory: the scheduled backups of one node, as files in a directory that other nodes and
// clusters may share.
//
// Owns: the names of the files and the rule that only a verified backup has such
// a name. The methods throw exceptions that explain a failure.
#pragma once

#include <filesystem>
#include <vector>

#include "node/backup/backup_file.hpp"

namespace raftbus::node {

class BackupDirectory {
public:
    struct File {
        std::int64_t made_seconds = 0;  // Unix time
        std::uint64_t bytes = 0;
        std::filesystem::path path;
        std::filesystem::file_time_type modified;
    };
    // A long operation calls this function regularly, which throws to abandon the operation.
    using Checkpoint = std::function<void()>;

    // Creates the directory if it is missing.
    BackupDirectory(std::filesystem::path path, std::string_view cluster, NodeId node);

    // Returns this node's backups, the oldest first. Files that are dated after `now_seconds` are
    // left out, so a clock that was once wrong neither stops nor displaces new backups.
    std::vector<File> list(std::int64_t now_seconds) const;
    // Writes and verifies a backup. `next_piece` returns the state's bytes in order.
    File add(const BackupHead& head, const std::function<std::string()>& next_piece,
             const Checkpoint& checkpoint) const;
    // Removes the remains of an unfinished backup, and returns the bytes of free space that are
    // still missing for a backup of a state of that size.
    std::uint64_t missing_space(std::uint64_t state_bytes) const;

private:
    std::string name_at(std::int64_t seconds) const;
    std::filesystem::path work_path() const { return path_ / ("." + prefix_ + "unfinished"); }
    std::uint64_t needed_space(std::uint64_t state_bytes) const;

    const std::filesystem::path path_;
    const std::string prefix_;  // The names of this node's files begin with it.
};

}  // namespace raftbus::node
