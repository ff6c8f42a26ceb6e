// SPDX-License-Identifier: MPL-2.0
// etcd_files: etcd's database and WAL on disk, for a take-over and for an import.
//
// Owns: the open files, which are never written, and the refusals with their next steps. Everything
// here throws Failure{refused}. Must not know: what becomes of the keys.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "base/program/failure.hpp"
#include "etcd/database/database_reader.hpp"
#include "etcd/database/wal_reader.hpp"

namespace raftbus::etcd::takeover {

// The place of etcd's files in its data directory.
inline constexpr std::string_view kEtcdDatabasePath = "/member/snap/db",
                                  kEtcdWalPath = "/member/wal";

// The refusal of a file that cannot be decoded.
struct EtcdDamaged : Failure {
    using Failure::Failure;
};

// Returns the WAL's preallocated files. A running etcd has one, and removes it when it closes the
// WAL, so a remaining file shows that etcd was killed.
std::vector<std::string> preallocated_wal_files(const std::string& wal_directory);

// Returns true if etcd would find a WAL in the directory.
bool has_wal_files(const std::string& wal_directory);

class EtcdDatabase {
public:
    struct Unlocked {};

    // Opens a snapshot or member/snap/db, and keeps etcd from starting on that file. Messages call
    // the file `name`, if that is given.
    explicit EtcdDatabase(const std::string& path, const std::string& name = {});
    // Opens a database that etcd may be using. Changes by etcd can then look like damage.
    EtcdDatabase(const std::string& path, Unlocked);
    // Returns true if etcd has the database open.
    static bool is_in_use(const std::string& path);

    const etcd::database::Summary& summary() const { return reader_->summary(); }
    std::uint64_t bytes() const { return file_->size(); }
    // Returns a number that changes whenever etcd runs on the file.
    std::uint64_t commit_id() const { return reader_->commit_id(); }

    // Refuses if the WAL in that directory has writes that the database lacks.
    void require_complete(const std::string& wal_directory) const;
    etcd::database::WalSummary read_wal(const std::string& wal_directory) const;
    // Returns the members as of the entry `wal.settled`, in the order of their ids. Refuses if the
    // WAL's owner was removed.
    std::vector<etcd::database::MemberRecord> read_members(
        const etcd::database::WalSummary& wal) const;

    // Checks the whole file, and then visits the current version of each key, in the order of the
    // keys. Returns etcd's revision. A temporary file in `scratch_directory` takes up to the size
    // of the database; a failure of that file throws DiskFailed. Before the first visit,
    // `on_change` receives every change that the database retains.
    using OnProgress =
        std::function<void(std::string_view step, std::uint64_t done, std::uint64_t all)>;
    std::uint64_t each_key(const std::string& scratch_directory,
                           const std::function<void(const etcd::database::KeyVersion&)>& visit,
                           const OnProgress& on_progress,
                           const etcd::database::DatabaseReader::Visit& on_change = {});
    // Visits every change that the database retains, the oldest first.
    void each_change(const etcd::database::DatabaseReader::Visit& visit,
                     const OnProgress& on_progress);

private:
    const std::string path_, name_;
    const std::unique_ptr<etcd::database::File> file_;
    std::unique_ptr<etcd::database::DatabaseReader> reader_;
};

}  // namespace raftbus::etcd::takeover
