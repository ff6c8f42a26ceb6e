// SPDX-License-Identifier: MPL-2.0
#include "node/host/usage.hpp"

#include <filesystem>
#include <fstream>
#include <semaphore>
#include <string_view>
#include <vector>

namespace raftbus::node {
namespace {

// An error ends the list, because files and threads may go away meanwhile.
std::vector<std::filesystem::directory_entry> entries_of(const std::string& directory) {
    std::vector<std::filesystem::directory_entry> entries;
    std::error_code error;
    for (std::filesystem::directory_iterator at(directory, error), end; !error && at != end;
         at.increment(error))
        entries.push_back(*at);
    return entries;
}

// Returns the number in a line of /proc/self/status.
std::uint64_t process_figure(std::string_view name) {
    std::ifstream lines("/proc/self/status");
    lines.imbue(std::locale::classic());
    std::uint64_t figure = 0;
    for (std::string word; lines >> word;)
        if (word == name && lines >> figure) break;
    return figure;
}

}  // namespace

std::optional<DiskUsage> disk_usage(const std::string& data_directory) {
    // A file system that hangs must leave threads for the probes.
    static std::counting_semaphore<> at_the_disk(4);
    if (!at_the_disk.try_acquire()) return std::nullopt;
    std::error_code error;
    std::uint64_t state_bytes = 0;
    for (const std::filesystem::directory_entry& file : entries_of(data_directory + "/state"))
        if (const std::uint64_t size = file.file_size(error); !error) state_bytes += size;
    const std::filesystem::space_info space = std::filesystem::space(data_directory, error);
    at_the_disk.release();
    if (error) return std::nullopt;
    return DiskUsage{state_bytes, space.available, space.capacity};
}

std::uint64_t resident_bytes() {
    return process_figure("VmRSS:") << 10;
}

std::uint64_t thread_count() {
    return process_figure("Threads:");
}

}  // namespace raftbus::node
