// SPDX-License-Identifier: MPL-2.0
#include "node/startup/file_budget.hpp"

#include <algorithm>

#include "node/backup/scheduler.hpp"

namespace raftbus::node {

// Under a low limit, the tables need a larger part of it. RocksDB takes the result as an int.
std::uint64_t tables_open_max(std::uint64_t files_max) {
    const auto least = std::clamp<std::uint64_t>(files_max / 6, 20, 256);
    return std::clamp<std::uint64_t>(files_max / 16, least, 1 << 20);
}

// Open value files only save time, so clients get these descriptors under a low limit.
std::uint64_t value_files_open_max(std::uint64_t files_max) {
    return files_max < 4'096 ? 0 : files_max / 16;
}

std::uint64_t other_connections_max() {
    constexpr std::uint64_t kPart = 32, kLeast = 8, kMost = 4'096;
    return std::clamp(open_files_limit() / kPart, kLeast, kMost);
}

ClientFiles files_for_clients(const NodeSettings& settings, std::size_t members,
                              std::uint64_t program_files, spdlog::logger& log) {
    constexpr std::uint64_t kSockets = 72;  // of the bus and its mailboxes: an eventfd each
    constexpr std::uint64_t kOfMember = 6;  // its link, and its connections
    constexpr std::uint64_t kReserve = 32;  // segments, snapshots, backups, new links
    const std::uint64_t limit = open_files_limit();
    const std::uint64_t used =
        open_files() + kSockets + kOfMember * members + 2 * other_connections_max() +
        program_files + (settings.backups.directory.empty() ? 0 : BackupScheduler::kFilesMax);
    const std::uint64_t for_data = tables_open_max(limit) + value_files_open_max(limit) + kReserve;
    const ClientFiles files = share_files(limit, used, for_data, settings.connections_max);
    // Only the tools use a client port on a Unix socket.
    if (files.connections < settings.connections_max && settings.client_bind.contains("tcp://"))
        log.warn(
            "open files are limited to {}, and the node itself needs {}, so it serves at most {} "
            "clients instead of {} (--connections-max); raise the limit with ulimit -n, or "
            "LimitNOFILE in the service file",
            limit, used + for_data, files.connections, settings.connections_max);
    return files;
}

}  // namespace raftbus::node
