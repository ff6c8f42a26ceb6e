// SPDX-License-Identifier: MPL-2.0
// retention: which scheduled backups are intact, and which are deleted.
#pragma once

#include <spdlog/logger.h>

#include <map>

#include "node/backup/backup_directory.hpp"

namespace raftbus::node {

// Only intact files count towards `keep`. The newest intact file, and every file of a newer format,
// is never deleted. An intact file is read again only if its size or modification time has changed.
// All lists of files are sorted as BackupDirectory::list() returns them.
class BackupRetention {
public:
    using File = BackupDirectory::File;

    BackupRetention(std::uint64_t keep, BackupDirectory::Checkpoint checkpoint, spdlog::logger& log)
        : keep_(keep), checkpoint_(std::move(checkpoint)), log_(log) {}

    // Returns the revision in the file, or why the file does not count.
    Result<std::uint64_t> revision_of(const File& file);
    // Notes a file that has just been verified.
    void note_intact(const File& file, std::uint64_t revision);

    // Deletes the files that are older than the newest `keep` intact ones.
    void prune(const std::vector<File>& files);
    // If more than `keep` files exist, deletes this one instead of an older one.
    void replace(const std::vector<File>& files, const std::filesystem::path& replaced) const;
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
    const BackupDirectory::Checkpoint checkpoint_;
    spdlog::logger& log_;
    std::map<std::filesystem::path, Intact> intact_;
};

}  // namespace raftbus::node
