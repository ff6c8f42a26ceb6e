// SPDX-License-Identifier: MPL-2.0
#include "cli/maintenance/owner.hpp"

#include <sys/stat.h>
#include <unistd.h>

#include <filesystem>
#include <utility>

namespace raftbus::cli {
namespace {

namespace fs = std::filesystem;

constexpr uid_t kRoot = 0;

void give(const fs::path& path, uid_t user, gid_t group) {
    struct stat found = {};
    if (::lstat(path.c_str(), &found) != 0 || found.st_uid != kRoot) return;
    // If this fails, the node names the file when it cannot open it.
    [[maybe_unused]] const int error = ::lchown(path.c_str(), user, group);
}

}  // namespace

OwnerKept::OwnerKept(std::string directory) : directory_(std::move(directory)) {
    if (::geteuid() != kRoot) return;
    std::error_code error;
    const fs::path path = fs::absolute(directory_, error).lexically_normal();
    const fs::path above = (path.has_filename() ? path : path.parent_path()).parent_path();
    struct stat found = {};
    if (::stat(path.c_str(), &found) != 0 && ::stat(above.c_str(), &found) != 0) return;
    if (found.st_uid != kRoot) owner_ = {found.st_uid, found.st_gid};
}

OwnerKept::~OwnerKept() {
    if (!owner_) return;
    give(directory_, owner_->user, owner_->group);
    std::error_code error;
    for (fs::recursive_directory_iterator at(directory_, error), end; !error && at != end;
         at.increment(error))
        give(at->path(), owner_->user, owner_->group);
}

}  // namespace raftbus::cli
