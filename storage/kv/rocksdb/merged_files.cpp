// SPDX-License-Identifier: MPL-2.0
#include "storage/kv/rocksdb/merged_files.hpp"

#include <algorithm>
#include <vector>

#include "storage/kv/records.hpp"

namespace raftbus {

const rocksdb::Slice MergedFiles::kFirstKey(&kv::kUserPrefix, 1);

// The list of files has counts of entries too, but RocksDB fills those in for only 20 files
// whenever the list changes.
MergedFiles::MergedFiles(rocksdb::DB& db) {
    std::vector<rocksdb::LiveFileMetaData> files;
    db.GetLiveFilesMetaData(&files);
    for (const rocksdb::LiveFileMetaData& file : files) {
        if (kFirstKey.compare(file.largestkey) > 0) continue;
        ++count;
        if (file.level == 0) ++in_level_0;
        bytes += file.size;
    }
    const rocksdb::Range keys(kFirstKey, "\xff");
    rocksdb::TablePropertiesCollection tables;
    if (!db.GetPropertiesOfTablesInRange(db.DefaultColumnFamily(), &keys, 1, &tables).ok()) return;
    for (const auto& [name, table] : tables) {
        index_bytes += table->index_size + table->filter_size;
        written += table->num_entries - table->num_deletions;
        deleted += table->num_deletions;
    }
}

bool MergedFiles::many_deleted() const {
    constexpr std::uint64_t kWorthMerging = 1 << 20;
    return bytes >= kWorthMerging && written > 0 && 4 * deleted >= written;
}

std::uint64_t MergedFiles::live_bytes() const {
    return written == 0 ? bytes : (bytes / written + 1) * (written - std::min(written, deleted));
}

}  // namespace raftbus
