// SPDX-License-Identifier: MPL-2.0
#include "os/memory_limit.hpp"

#include <sys/resource.h>
#include <unistd.h>

#include <algorithm>
#include <fstream>
#include <string>

namespace raftbus {
namespace {

// A file that is missing or holds "max" sets no limit.
std::uint64_t least_along(const std::filesystem::path& mount, std::filesystem::path group,
                          const char* file) {
    std::uint64_t least = UINT64_MAX;
    for (group = group.relative_path();; group = group.parent_path()) {
        if (std::uint64_t bytes = 0; std::ifstream(mount / group / file) >> bytes)
            least = std::min(least, bytes);
        if (group.empty()) return least;
    }
}

std::uint64_t control_group_limit(const std::filesystem::path& root) {
    const std::filesystem::path mount = root / "sys/fs/cgroup";
    constexpr std::string_view kVersion2 = "0::", kVersion1 = ":memory:";
    std::uint64_t least = UINT64_MAX;
    std::ifstream groups(root / "proc/self/cgroup");
    for (std::string line; std::getline(groups, line);) {
        if (line.starts_with(kVersion2))
            least =
                std::min(least, least_along(mount, line.substr(kVersion2.size()), "memory.max"));
        else if (const std::size_t at = line.find(kVersion1); at != std::string::npos)
            least =
                std::min(least, least_along(mount / "memory", line.substr(at + kVersion1.size()),
                                            "memory.limit_in_bytes"));
    }
    return least;
}

}  // namespace

std::uint64_t memory_limit(const std::filesystem::path& root) {
    std::uint64_t least = static_cast<std::uint64_t>(::sysconf(_SC_PHYS_PAGES)) *
                          static_cast<std::uint64_t>(::sysconf(_SC_PAGESIZE));
    if (rlimit data{}; ::getrlimit(RLIMIT_DATA, &data) == 0)
        least = std::min<std::uint64_t>(least, data.rlim_cur);
    return std::min(least, control_group_limit(root));
}

}  // namespace raftbus
