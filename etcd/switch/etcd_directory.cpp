// SPDX-License-Identifier: MPL-2.0
#include "etcd/switch/etcd_directory.hpp"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <filesystem>
#include <fstream>
#include <optional>

#include "base/os/posix_calls.hpp"
#include "base/program/files.hpp"
#include "etcd/switch/converted_log.hpp"
#include "messages/raft/membership.hpp"
#include "storage/disk/posix_disk.hpp"
#include "storage/kv/rocksdb/snapshot_files.hpp"

namespace raftbus::etcd::takeover {
namespace {

// The first line identifies a guard file, so it must never change.
constexpr std::string_view kGuardHeading = "raftbus has fenced this directory.\n";
constexpr std::string_view kGuardAdvice =
    "The data is in ../../raftbus. This guard file keeps etcd from serving older data, and is no "
    "backup.\n"
    "Use etcdctl snapshot save for a backup, and see docs/etcd/return.md for the way "
    "back.\n";
constexpr std::string_view kKeptDatabaseSuffix = ".before-raftbus";
// This empty file in the node's directory records that the guard file was durable.
constexpr std::string_view kGuardedMark = "/etcd-fenced";
// etcd takes this name for the newest file of its WAL, and exits because it is a directory. etcd
// would truncate an invalid regular file, and continue.
constexpr std::string_view kWalGuard = "/ffffffffffffffff-0000000000000000.wal";
constexpr std::string_view kWalGuardAdvice =
    "This WAL is outdated. If etcd replayed it over a snapshot, it would corrupt the data.\n"
    "See docs/etcd/return.md for the way back to etcd.\n";

void create_directory_durably(const std::filesystem::path& path) {
    if (::mkdir(path.c_str(), S_IRWXU) != 0 && errno != EEXIST)
        posix::fail("cannot create", path.string(), errno);
    sync_directory(path.parent_path().string());
}

bool has_separate_wal(const EtcdDirectory& directory) {
    return !directory.wal.empty() && has_wal_files(directory.wal);
}

void write_durably(const std::string& path, std::string_view content) {
    const std::string temporary = path + ".new";
    const posix::Fd file(
        ::open(temporary.c_str(), O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, S_IRUSR | S_IWUSR));
    if (!file) posix::fail("cannot create", temporary, errno);
    if (const int error = posix::write_all(file.get(), 0, {posix::to_iovec(content)}))
        posix::fail("cannot write", temporary, error);
    if (::fsync(file.get()) != 0) posix::fail("cannot sync", temporary, errno);
    if (::rename(temporary.c_str(), path.c_str()) != 0) posix::fail("cannot create", path, errno);
    sync_directory(std::filesystem::path(path).parent_path().string());
}

// Returns nullopt if the database is damaged or missing. The node does not need it.
std::optional<bool> has_changed_since_conversion(const EtcdDirectory& directory) {
    std::string origin;
    std::ifstream(directory.node + "/" + kEtcdOriginFile) >> origin;
    try {
        const EtcdDatabase database(directory.database_path(), EtcdDatabase::Unlocked());
        return origin != id_text(database.commit_id());
    } catch (const Failure&) {
        return std::nullopt;
    }
}

bool is_unused_conversion(const std::string& node) {
    if (!exists_or_fail(node + "/" + kEtcdOriginFile)) return false;
    const auto disk = open_disk_to_read(node);
    return disk && has_only_converted_entries(**disk);
}

[[noreturn]] void refuse_two_stores(const EtcdDirectory& directory) {
    throw Failure(
        Exit::refused,
        fmt::format("both etcd and raftbus have run on {}, or member/ was restored there, so each "
                    "store may have writes that the other lacks",
                    directory.data),
        fmt::format("move {}/member away to continue with the data of raftbus. Otherwise stop all "
                    "members, give the others their member/ in the same way as this one, and move "
                    "{} away on each to continue with the data in member/. The writes that only "
                    "the other store has are lost (docs/etcd/return.md)",
                    directory.data, directory.node));
}

}  // namespace

bool exists_or_fail(const std::string& path) {
    std::error_code error;
    const bool exists = std::filesystem::exists(path, error);
    if (error)
        throw Failure(Exit::refused, fmt::format("cannot read {}: {}", path, error.message()),
                      "run raftbus as the owner of the data directory, or run chown -R on it");
    return exists;
}

std::string warning_of_guard_file(const EtcdDirectory& directory) {
    return fmt::format(
        "after the switch, {} is a guard file without data, so a job that copies it or member/ "
        "succeeds but saves no backup; change each such job to etcdctl snapshot save "
        "(docs/etcd/backups.md)",
        directory.database_path());
}

bool is_guard_file(const std::string& database_path) {
    std::string start(kGuardHeading.size(), '\0');
    std::ifstream(database_path, std::ios::binary).read(start.data(), std::ssize(start));
    return start == kGuardHeading;
}

DirectoryContent content_of_directory(const EtcdDirectory& directory) {
    using enum DirectoryContent;
    const bool guarded = is_guard_file(directory.database_path());
    const bool has_database = !guarded && exists_or_fail(directory.database_path());
    if (!exists_or_fail(directory.node + "/identity")) {
        if (guarded) return only_guard_file;
        const bool has_wal = exists_or_fail(directory.data + std::string(kEtcdWalPath));
        if (has_database || has_wal) return etcd_data;
        return has_separate_wal(directory) ? only_wal : nothing;
    }
    if (!has_database) return node_data;
    if (exists_or_fail(directory.node + std::string(kGuardedMark))) refuse_two_stores(directory);
    // An older release has used the directory, or the process ended just before the guard file.
    const std::optional<bool> changed = has_changed_since_conversion(directory);
    if (!changed) return node_data;
    if (is_unused_conversion(directory.node)) return etcd_data;
    if (*changed) refuse_two_stores(directory);
    return node_data;
}

void guard_database(const EtcdDirectory& directory) {
    const std::string database = directory.database_path();
    if (!is_guard_file(database)) {
        const std::filesystem::path snapshots = std::filesystem::path(database).parent_path();
        create_directory_durably(snapshots.parent_path());
        create_directory_durably(snapshots);
        const std::string kept = database + std::string(kKeptDatabaseSuffix);
        if (::rename(database.c_str(), kept.c_str()) != 0 && errno != ENOENT)
            posix::fail("cannot rename", database, errno);
        write_durably(database, std::string(kGuardHeading).append(kGuardAdvice));
    }
    const std::string mark = directory.node + std::string(kGuardedMark);
    if (!exists_or_fail(mark)) write_durably(mark, {});
}

void guard_wal(const EtcdDirectory& directory) {
    if (!has_separate_wal(directory)) return;
    const std::string guard = directory.wal + std::string(kWalGuard), note = guard + "/README";
    if (is_guard_file(note)) return;
    create_directory_durably(guard);
    write_durably(note, std::string(kGuardHeading).append(kWalGuardAdvice));
}

void require_guardable_wal(const EtcdDirectory& directory) {
    if (!has_separate_wal(directory)) return;
    if (const std::string guard = directory.wal + std::string(kWalGuard); exists_or_fail(guard))
        throw Failure(
            Exit::refused,
            fmt::format("the WAL in {} has the guard file of an earlier switch, but {} has a "
                        "database of etcd",
                        directory.wal, directory.data),
            fmt::format("if that database is from a snapshot, move both directories away, and "
                        "restore it again with --wal-dir; only if it is the former "
                        "db.before-raftbus, delete {} (docs/etcd/return.md)",
                        guard));
    if (::access(directory.wal.c_str(), W_OK) != 0)
        throw Failure(
            Exit::refused, with_reason("cannot write to " + directory.wal),
            "the switch puts a guard file there, so run raftbus as the user that runs etcd");
}

}  // namespace raftbus::etcd::takeover
