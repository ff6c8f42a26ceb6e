// SPDX-License-Identifier: MPL-2.0
// file_format: the format of RocksDB's files, which is that of RocksDB 7.8 in every build.
//
// Owns: the options that select the format, opening a database, and telling a newer format from
// damage. Snapshots and backups consist of these files, so every build must read what any other
// build writes. Must not know: what the files hold.
#pragma once

#include <rocksdb/db.h>
#include <rocksdb/table.h>

#include <memory>
#include <optional>
#include <string>
#include <string_view>

namespace raftbus::file_format {

inline constexpr int kOpenFilesMin = 20;  // RocksDB accepts no lower limit.

// Returns the filter and the index of the state's tables.
rocksdb::BlockBasedTableOptions state_tables();
// Returns those of a flush's table, which lasts only until the next merge.
rocksdb::BlockBasedTableOptions flushed_tables();

// Sets the options that determine the format, and installs the table options.
void pin(rocksdb::Options& options, rocksdb::BlockBasedTableOptions table);

// The options for DB::CompactFiles, which has a compression setting of its own.
rocksdb::CompactionOptions compaction_options();

// These functions hide that the signatures differ between RocksDB's versions.
rocksdb::Status open(const rocksdb::Options& options, const std::string& directory,
                     std::unique_ptr<rocksdb::DB>& db);
rocksdb::Status open_read_only(const rocksdb::Options& options, const std::string& directory,
                               std::unique_ptr<rocksdb::DB>& db);

// Each of the next functions returns an error message if it finds a format that is too new for this
// build, and nullopt otherwise. Damage is left for the caller to find.

// Reads the footer of every table. Call it before opening the database: RocksDB opens most tables
// only when it needs them, and reports an unknown format as corruption.
std::optional<std::string> newer_tables(const std::string& directory);
// `opened` is the result of opening the database.
std::optional<std::string> newer_manifest(const std::string& directory,
                                          const rocksdb::Status& opened);
// `progress` is the value of kv::kProgressKey, which starts with the version of the records.
std::optional<std::string> newer_records(const std::string& directory, std::string_view progress);

}  // namespace raftbus::file_format
