// SPDX-License-Identifier: MPL-2.0
#include "node/backup/retention.hpp"

#include <algorithm>

namespace raftbus::node {

Result<std::uint64_t> BackupRetention::revision_of(const File& file) {
    const auto known = intact_.find(file.path);
    if (known != intact_.end() && known->second.bytes == file.bytes &&
        known->second.modified == file.modified)
        return known->second.revision;
    const Result<BackupHead> head = check_backup_bytes(file.path, checkpoint_);
    if (!head) return head.error();
    note_intact(file, head->revision);
    return head->revision;
}

void BackupRetention::note_intact(const File& file, std::uint64_t revision) {
    intact_[file.path] = {file.bytes, file.modified, revision};
}

void BackupRetention::prune(const std::vector<File>& files) {
    std::erase_if(intact_, [&](const auto& known) {
        return !std::ranges::contains(files, known.first, &File::path);
    });
    if (files.size() <= keep_) return;
    std::uint64_t kept = 0;
    for (auto file = files.rbegin(); file != files.rend(); ++file) {
        if (kept == keep_) {
            if (!is_newer_backup(file->path)) std::filesystem::remove(file->path);
        } else if (revision_of(*file)) {
            ++kept;
        }
    }
}

void BackupRetention::replace(const std::vector<File>& files,
                              const std::filesystem::path& replaced) const {
    if (files.size() > keep_ && files[files.size() - 2].path == replaced)
        std::filesystem::remove(replaced);
}

void BackupRetention::make_room(const std::vector<File>& files, std::uint64_t bytes) {
    std::vector<File> expendable, intact;
    for (const File& file : files) {
        const Result<std::uint64_t> revision = revision_of(file);
        if (revision)
            intact.push_back(file);
        else if (!revision.error().newer_format)
            expendable.push_back(file);
    }
    if (!intact.empty()) expendable.insert(expendable.end(), intact.begin(), intact.end() - 1);
    std::size_t count = 0;
    std::uint64_t freed = 0;
    for (; count < expendable.size() && freed < bytes; ++count) freed += expendable[count].bytes;
    if (freed < bytes) return prune(files);
    expendable.resize(count);
    for (const File& file : expendable) {
        std::filesystem::remove(file.path);
        log_.warn("deleted the backup {} to make room for a new one", file.path.string());
    }
}

}  // namespace raftbus::node
