// SPDX-License-Identifier: MPL-2.0
#include "node/backup/backup_directory.hpp"

#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <ctime>
#include <sstream>

#include "base/fnv.hpp"
#include "base/program/failure.hpp"
#include "base/program/progress.hpp"

namespace raftbus::node {
namespace {

constexpr const char* kTimeInName = "%Y%m%dT%H%M%SZ";

// A cluster without an id has a name, which may contain any character.
std::string cluster_in_name(std::string_view cluster) {
    const bool is_id =
        cluster.size() == 16 && cluster.find_first_not_of("0123456789abcdef") == cluster.npos;
    return is_id ? std::string(cluster) : fmt::format("{:016x}", fnv1a(cluster));
}

// This directory is empty at first, also after a crash, and is removed with the object.
struct WorkDirectory {
    explicit WorkDirectory(std::filesystem::path where) : path(std::move(where)) {
        std::filesystem::remove_all(path);
        std::filesystem::create_directory(path);
        std::filesystem::permissions(path, std::filesystem::perms::owner_all);
    }
    WorkDirectory(WorkDirectory&&) = delete;
    ~WorkDirectory() {
        std::error_code ignored;
        std::filesystem::remove_all(path, ignored);
    }

    const std::filesystem::path path;
};

}  // namespace

BackupDirectory::BackupDirectory(std::filesystem::path path, std::string_view cluster, NodeId node)
    : path_(std::move(path)),
      prefix_(fmt::format("{}-n{}-", cluster_in_name(cluster), node.value)) {
    std::error_code unsupported;  // Some network file systems have no modes.
    if (std::filesystem::create_directories(path_))
        std::filesystem::permissions(path_, std::filesystem::perms::others_all,
                                     std::filesystem::perm_options::remove, unsupported);
    if (::access(path_.c_str(), W_OK | X_OK) != 0)
        throw std::filesystem::filesystem_error("access", path_, {errno, std::generic_category()});
}

std::string BackupDirectory::name_at(std::int64_t seconds) const {
    const std::time_t time = seconds;
    std::tm date{};
    std::array<char, 32> text{};
    std::strftime(text.data(), text.size(), kTimeInName, ::gmtime_r(&time, &date));
    return prefix_ + text.data() + ".rbb";
}

std::vector<BackupDirectory::File> BackupDirectory::list(std::int64_t now_seconds) const {
    std::vector<File> files;
    for (const auto& entry : std::filesystem::directory_iterator(path_)) {
        const std::string name = entry.path().filename();
        std::tm date{};
        if (!name.starts_with(prefix_) || !::strptime(&name[prefix_.size()], kTimeInName, &date))
            continue;
        const std::int64_t made = ::timegm(&date);
        if (name == name_at(made) && made <= now_seconds && entry.is_regular_file())
            files.push_back({made, entry.file_size(), entry.path(), entry.last_write_time()});
    }
    std::ranges::sort(files, {}, &File::made_seconds);
    return files;
}

// Verification unpacks a second copy. The margin protects a data directory on the same disk.
std::uint64_t BackupDirectory::needed_space(std::uint64_t state_bytes) const {
    return 2 * state_bytes +
           std::min<std::uint64_t>(std::filesystem::space(path_).capacity / 10, 1 << 30);
}

std::uint64_t BackupDirectory::missing_space(std::uint64_t state_bytes) const {
    std::filesystem::remove_all(work_path());
    const std::uint64_t needed = needed_space(state_bytes);
    return needed - std::min<std::uint64_t>(needed, std::filesystem::space(path_).available);
}

BackupDirectory::File BackupDirectory::add(const BackupHead& head,
                                           const std::function<std::string()>& next_piece,
                                           const Checkpoint& checkpoint) const {
    if (const std::uint64_t missing = missing_space(head.size); missing > 0) {
        const std::uint64_t needed = needed_space(head.size);
        throw Failure(Exit::refused,
                      fmt::format("{} has {} of free space, but a backup needs {}", path_.string(),
                                  bytes_text(needed - missing), bytes_text(needed)),
                      "delete other files, or enlarge the volume");
    }
    const WorkDirectory work(work_path());
    const std::filesystem::path draft = work.path / "backup";
    std::ostringstream no_output;
    BackupWriter writer(draft, no_output);
    writer.begin(head);
    for (std::uint64_t written = 0; written < head.size; checkpoint()) {
        const std::string piece = next_piece();
        writer.add(piece);
        written += piece.size();
    }
    writer.finish();

    DirectoryIntake unpacked(work.path / "state");
    const auto on_progress = [&](auto...) { checkpoint(); };
    const BackupHead stored = or_refuse(unpack_backup(draft, unpacked, on_progress));
    const auto state = or_refuse(KvArchive::open(unpacked.directory()));
    or_refuse(verify_state(*state, stored, on_progress), "run raftbus check on this node's data");

    const auto made = static_cast<std::int64_t>(head.made_ms / 1'000);
    const File file{made, std::filesystem::file_size(draft), path_ / name_at(made),
                    std::filesystem::last_write_time(draft)};
    std::filesystem::rename(draft, file.path);
    sync_directory(path_);
    return file;
}

}  // namespace raftbus::node
