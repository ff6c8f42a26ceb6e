// SPDX-License-Identifier: MPL-2.0
// segment_files: the segments of the history as files of the state's database.
//
// The names of a segment's blocks overlap with no other file. RocksDB therefore puts the file into
// its last level and never compacts it, and removing the segment only unlinks the file.
//
// Owns: how much free space the history must leave. Must not know: what the blocks contain.
#pragma once

#include <rocksdb/db.h>
#include <rocksdb/sst_file_writer.h>

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "storage/kv/history/segment_store.hpp"

namespace raftbus::segment_files {

// Returns nullopt if the block does not exist. Throws StateDamaged or DiskFailed.
std::optional<std::string> read_block(rocksdb::DB& db, const std::string& directory,
                                      std::uint64_t segment, std::uint64_t block);
// Returns true if writing `bytes` leaves a tenth of the file system free, or at least 1 GiB.
// `freed_soon` counts towards that margin.
bool has_space(const std::string& directory, std::uint64_t bytes, std::uint64_t freed_soon);
// Returns the segments of a checkpoint, for one thread at a time. The first read opens it.
std::unique_ptr<SegmentSource> open_copy(std::shared_ptr<rocksdb::Env> env,
                                         rocksdb::Options options, std::string directory);
rocksdb::Status put(rocksdb::SstFileWriter& writer, std::uint64_t segment,
                    std::span<const std::string_view> blocks);

// Returns the segment of each file that holds one, by the name of the file without its directory.
std::map<std::string, std::uint64_t> by_file_name(rocksdb::DB& db);

// These two functions concern the segments from `first` to `last`, inclusive.
bool exist(rocksdb::DB& db, std::uint64_t first, std::uint64_t last);
rocksdb::Status remove(rocksdb::DB& db, std::uint64_t first, std::uint64_t last);

}  // namespace raftbus::segment_files
