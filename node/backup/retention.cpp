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

std::vector<BackupRetention::File> BackupRetention::regular(const std::vector<File>& files) const {
    std::vector<File> found;
    for (const File& file : files)
        if (found.empty() ||
            file.made_seconds - found.back().made_seconds >= interval_ / std::chrono::seconds(1))
            found.push_back(file);
    return found;
}

void BackupRetention::prune(const std::vector<File>& files) {
    std::erase_if(intact_, [&](const auto& known) {
        return !std::ranges::contains(files, known.first, &File::path);
    });
    if (files.size() <= keep_) return;
    const std::vector<File> scheduled = regular(files);
    std::uint64_t kept = 0;
    bool has_newest = false;
    for (auto file = files.rbegin(); file != files.rend(); ++file) {
        const bool is_regular = std::ranges::contains(scheduled, file->path, &File::path);
        if (kept == keep_ || (has_newest && !is_regular)) {
            if (!is_newer_backup(file->path)) std::filesystem::remove(file->path);
        } else if (revision_of(*file)) {
            has_newest = true;
            kept += is_regular;
        }
    }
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
