// SPDX-License-Identifier: MPL-2.0
#include "base/os/control_group.hpp"

#include <fstream>

namespace raftbus {

std::vector<std::filesystem::path> control_groups(const std::string& controller,
                                                  const std::filesystem::path& root) {
    std::vector<std::filesystem::path> directories;
    std::ifstream lines(root / "proc/self/cgroup");
    // A line has the form "4:cpu,cpuacct:/path". In version 2, the list of controllers is empty.
    for (std::string id, controllers, path; std::getline(lines, id, ':') &&
                                            std::getline(lines, controllers, ':') &&
                                            std::getline(lines, path);) {
        if (!controllers.empty() && !("," + controllers + ",").contains("," + controller + ","))
            continue;
        const std::filesystem::path mount = root / "sys/fs/cgroup" / controllers;
        for (auto group = std::filesystem::path(path).relative_path();;
             group = group.parent_path()) {
            directories.push_back(mount / group);
            if (group.empty()) break;
        }
    }
    return directories;
}

Duration throttled_time(const std::filesystem::path& root) {
    Duration sum{};
    for (const std::filesystem::path& group : control_groups("cpu", root)) {
        std::ifstream counters(group / "cpu.stat");
        std::string name;
        for (std::int64_t count = 0; counters >> name >> count;) {
            if (name == "throttled_usec") sum += Duration(count);
            if (name == "throttled_time") sum += Duration(count / 1'000);
        }
    }
    return sum;
}

}  // namespace raftbus
