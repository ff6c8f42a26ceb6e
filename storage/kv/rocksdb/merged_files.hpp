// SPDX-License-Identifier: MPL-2.0
// merged_files: the totals of the tables that RocksDB merges, which are all but the history's.
//
// The figures only guide caches and merges, so a table that cannot be read is no error here.
#pragma once

#include <rocksdb/db.h>

#include <cstdint>

namespace raftbus {

struct MergedFiles {
    // Reads the properties of the tables that are not open from the disk.
    explicit MergedFiles(rocksdb::DB& db);

    // The history's files precede this key. They hold no deletions, and must stay separate so that
    // each can be removed.
    static const rocksdb::Slice kFirstKey;

    bool many_deleted() const;
    std::uint64_t live_bytes() const;

    std::uint64_t count = 0, in_level_0 = 0;
    std::uint64_t bytes = 0;
    std::uint64_t index_bytes = 0;           // The size of the indexes and the filters.
    std::uint64_t written = 0, deleted = 0;  // These count entries.
};

}  // namespace raftbus
