// SPDX-License-Identifier: MPL-2.0
// retention: which scheduled backups are intact, and which are deleted.
#pragma once

#include <spdlog/logger.h>

#include <map>

#include "node/backup/backup_directory.hpp"

namespace raftbus::node {

// A backup is regular if it was made at least one interval after the previous regular one. The
// others are extra backups, which follow a restore or an import. Only intact regular files count
// towards `keep`. The newest intact file, and every file of a newer format, is never deleted. An
// intact file is read again only if its size or modification time has changed.
// All lists of files are sorted as BackupDirectory::list() returns them.
class BackupRetention {
public:
    using File = BackupDirectory::File;

    BackupRetention(std::uint64_t keep, Duration interval, BackupDirectory::Checkpoint checkpoint,
                    spdlog::logger& log)
        : keep_(keep), interval_(interval), checkpoint_(std::move(checkpoint)), log_(log) {}

    // Returns the regular backups among the files.
    std::vector<File> regular(const std::vector<File>& files) const;

    // Returns the revision in the file, or why the file does not count.
    Result<std::uint64_t> revision_of(const File& file);
    // Notes a file that has just been verified.
    void note_intact(const File& file, std::uint64_t revision);

    // Deletes the files that are older than the newest `keep` intact regular ones, and the extra
    // backups that a later backup has superseded.
    void prune(const std::vector<File>& files);
    // Deletes damaged files, and then the oldest ones, until their sizes add up to `bytes`. If all
    // of them together are smaller, it only prunes.
    void make_room(const std::vector<File>& files, std::uint64_t bytes);

private:
    struct Intact {
        std::uint64_t bytes = 0;
        std::filesystem::file_time_type modified;
        std::uint64_t revision = 0;
    };

    const std::uint64_t keep_;
    const Duration interval_;
    const BackupDirectory::Checkpoint checkpoint_;
    spdlog::logger& log_;
    std::map<std::filesystem::path, Intact> intact_;
};

}  // namespace raftbus::node
