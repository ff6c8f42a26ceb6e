// SPDX-License-Identifier: MPL-2.0
// etcd_directory: decides whether etcd's files or the node's files are the data of a directory, and
// creates the guard files.
//
// The guard file is a text in the place of member/snap/db, on which etcd exits. A node runs only in
// a guarded directory, so a database that appears there later was restored or put back. Errors
// throw Failure{refused} or DiskFailed. Must not know: what a conversion does with the data.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "etcd/switch/etcd_files.hpp"

namespace raftbus::etcd::takeover {

struct EtcdDirectory {
    std::string data;  // etcd's --data-dir.
    std::string wal;   // etcd's --wal-dir; empty for member/wal in the data directory.
    std::string node;  // The node's own directory.

    std::string database_path() const { return data + std::string(kEtcdDatabasePath); }
    std::string wal_path() const { return wal.empty() ? data + std::string(kEtcdWalPath) : wal; }
};

// A conversion writes these files into the node's directory. The first has the commit id of etcd's
// database. The second has an encoded MemberOrigin, and is missing after a release that converted
// without asking the other members.
inline constexpr const char *kEtcdOriginFile = "etcd-origin", *kEtcdChoiceFile = "etcd-choice";

enum class DirectoryContent : std::uint8_t {
    nothing,
    etcd_data,  // The node's directory is missing, or has a conversion that was never used.
    node_data,
    only_guard_file,  // A node has run here, and its directory is gone.
    only_wal,         // The data directory is empty, but --wal-dir shows that the member has run.
};

// Changes nothing. Refuses a directory in which both etcd and the node may have writes.
DirectoryContent content_of_directory(const EtcdDirectory& directory);

// Returns the warning for an operator whose jobs read etcd's database, in whose place the guard
// file is.
std::string warning_of_guard_file(const EtcdDirectory& directory);
bool is_guard_file(const std::string& database_path);
// Makes the guard file durable, and keeps etcd's database beside it. The node's directory must have
// an identity. Does nothing if that has been done.
void guard_database(const EtcdDirectory& directory);

// Keeps etcd from replaying a WAL in --wal-dir, which outlives a restore of the data directory.
// Does nothing if there is no such WAL, or if it has a guard file.
void guard_wal(const EtcdDirectory& directory);
// Refuses a --wal-dir that already has a guard file, or to which this user cannot write.
void require_guardable_wal(const EtcdDirectory& directory);

// Like std::filesystem::exists(), but refuses a path that this user cannot examine.
bool exists_or_fail(const std::string& path);

}  // namespace raftbus::etcd::takeover
