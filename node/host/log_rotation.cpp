// SPDX-License-Identifier: MPL-2.0
#include "node/host/log_rotation.hpp"

#include <fnmatch.h>

#include <format>
#include <functional>
#include <set>
#include <string>

namespace raftbus::node {
namespace {

// etcd.log becomes etcd-2027-01-05T12-30-00.000.log.
std::filesystem::path name_for_time(const std::filesystem::path& file,
                                    std::chrono::system_clock::time_point time) {
    return file.parent_path() / std::format("{}-{:%FT%H-%M-%S}{}", file.stem().string(),
                                            std::chrono::floor<std::chrono::milliseconds>(time),
                                            file.extension().string());
}

// Returns the files that were set aside, the newest first.
std::set<std::filesystem::path, std::greater<>> earlier_files(const std::filesystem::path& file) {
    const std::string prefix = file.stem().string() + "-";
    const std::string suffix = file.extension().string();
    std::set<std::filesystem::path, std::greater<>> files;
    for (const auto& entry : std::filesystem::directory_iterator(file.parent_path())) {
        const std::string name = entry.path().filename();
        if (!name.starts_with(prefix) || !name.ends_with(suffix)) continue;
        const std::string time =
            name.substr(prefix.size(), name.size() - prefix.size() - suffix.size());
        if (::fnmatch(R"(2[0-9][0-9][0-9]-??-??T??-??-??.???)", time.c_str(), 0) == 0)
            files.insert(entry.path());
    }
    return files;
}

}  // namespace

bool rotate_if_full(const std::filesystem::path& file, const LogRotation& rotation) {
    if (std::filesystem::file_size(file) < rotation.file_bytes) return false;
    const std::filesystem::path full = std::filesystem::absolute(file);
    const auto now = std::chrono::system_clock::now();
    std::filesystem::rename(full, name_for_time(full, now));
    const std::filesystem::path oldest_kept = name_for_time(full, now - rotation.age_max);
    std::uint64_t count = 0;
    for (const std::filesystem::path& earlier : earlier_files(full)) {
        const bool is_surplus = rotation.files_max > 0 && ++count > rotation.files_max;
        const bool is_old = rotation.age_max.count() > 0 && earlier < oldest_kept;
        std::error_code ignored;  // The next rotation tries again.
        if (is_surplus || is_old) std::filesystem::remove(earlier, ignored);
    }
    return true;
}

}  // namespace raftbus::node
