// SPDX-License-Identifier: MPL-2.0
// Reads etcd's own files for an import: a snapshot, member/snap/db, or a data directory.
#include <fmt/format.h>

#include <algorithm>
#include <filesystem>

#include "base/program/failure.hpp"
#include "base/program/files.hpp"
#include "base/program/input/file_kind.hpp"
#include "base/program/interrupt.hpp"
#include "base/program/progress.hpp"
#include "base/types.hpp"
#include "cli/migrate/dumps.hpp"
#include "cli/migrate/spool.hpp"
#include "etcd/switch/etcd_directory.hpp"
#include "storage/disk/disk.hpp"

namespace raftbus::cli::moving {
namespace {

// A database is read out of order, so one that arrives through a pipe is copied to a file first.
std::unique_ptr<etcd::takeover::EtcdDatabase> open_copy(Input& input,
                                                        const std::string& directory) {
    Spool copy(directory);
    for (std::string_view piece = input.peek(); !piece.empty(); piece = input.peek()) {
        copy.add(piece);
        input.skip(piece.size());
    }
    copy.rewind();
    return std::make_unique<etcd::takeover::EtcdDatabase>(copy.path(), input.name());
}

// A database in its data directory is complete only if the WAL has no further writes.
void check_wal_beside(const etcd::takeover::EtcdDatabase& database, const std::string& path,
                      Intake& intake) {
    std::error_code unknown;
    const std::string full = std::filesystem::absolute(path, unknown).lexically_normal().string();
    if (!full.ends_with(etcd::takeover::kEtcdDatabasePath)) return;
    const std::string wal = full.substr(0, full.size() - etcd::takeover::kEtcdDatabasePath.size()) +
                            std::string(etcd::takeover::kEtcdWalPath);
    if (std::filesystem::exists(wal, unknown)) return database.require_complete(wal);
    intake.doubt(fmt::format("{} is missing, so {} may lack etcd's last writes", wal, path));
}

void take_database(etcd::takeover::EtcdDatabase& database, Intake& intake, Progress& progress) {
    const auto take = [&](const etcd::database::KeyVersion& key) {
        Pair pair{std::string(key.key), std::string(key.value)};
        if (key.lease != 0) return intake.take_ephemeral(std::move(pair), "the key has a lease");
        intake.take(pair);
    };
    const auto show = [&](std::string_view step, std::uint64_t done, std::uint64_t all) {
        throw_if_interrupted("interrupted: nothing was written");
        if (done < all) progress.bytes(step, done, all);
    };
    intake.note_revision(std::min(database.each_key(intake.directory(), take, show), kIndexEnd));
    if (database.summary().auth.enabled) intake.note_protection();
    for (const etcd::database::UserRecord& user : database.summary().auth.users)
        intake.lose_other(user.name, "left out: a user of etcd");
    for (const etcd::database::RoleRecord& role : database.summary().auth.roles)
        intake.lose_other(role.name, "left out: a role of etcd");
}

}  // namespace

void read_etcd(const std::string& path, Intake& intake, const Output& output) {
    std::error_code unknown;
    const std::string file = std::filesystem::is_directory(path, unknown)
                                 ? path + std::string(etcd::takeover::kEtcdDatabasePath)
                                 : path;
    if (std::filesystem::is_regular_file(file, unknown) && etcd::takeover::is_guard_file(file))
        throw Failure(Exit::refused, file + " is no database, but a guard file of raftbus etcd",
                      "import a snapshot from etcdctl snapshot save");
    Input input = Input::of_file(file);
    const FileKind kind = FileKind::of(input);
    if (kind.store != "etcd" || !kind.binary) return read_etcd_dump(std::move(input), intake);
    try {
        const bool seekable = file != "-" && std::filesystem::is_regular_file(file, unknown);
        const std::unique_ptr<etcd::takeover::EtcdDatabase> database =
            seekable ? std::make_unique<etcd::takeover::EtcdDatabase>(file)
                     : open_copy(input, intake.directory());
        if (seekable) check_wal_beside(*database, file, intake);
        Progress progress(output);
        take_database(*database, intake, progress);
    } catch (const DiskFailed& failed) {
        throw Failure(Exit::refused, failed.what(),
                      "nothing was written; name another directory with --tmp");
    }
}

}  // namespace raftbus::cli::moving
