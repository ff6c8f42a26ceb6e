// SPDX-License-Identifier: MPL-2.0
#include "storage/kv/rocksdb/scratch_map.hpp"

#include <rocksdb/db.h>
#include <rocksdb/filter_policy.h>
#include <rocksdb/table.h>

#include "storage/disk/disk.hpp"
#include "storage/kv/rocksdb/file_format.hpp"
#include "storage/kv/rocksdb/state_files.hpp"

namespace raftbus {
namespace {

void require_scratch(const std::string& directory, const rocksdb::Status& status) {
    if (!status.ok())
        throw DiskFailed("cannot use the temporary files in " + directory + ": " +
                         status.ToString());
}

rocksdb::Options scratch_options(const std::string& directory) {
    constexpr int kFilterBitsPerKey = 10;
    rocksdb::BlockBasedTableOptions table;
    table.filter_policy.reset(rocksdb::NewBloomFilterPolicy(kFilterBitsPerKey));
    table.block_cache = rocksdb::NewLRUCache(8 << 20, /*num_shard_bits=*/0);
    table.cache_index_and_filter_blocks = true;
    table.index_type = rocksdb::BlockBasedTableOptions::kTwoLevelIndexSearch;
    table.partition_filters = true;

    rocksdb::Options options;
    file_format::pin(options, table);
    options.create_if_missing = true;
    options.write_buffer_size = 8 << 20;
    options.max_open_files = 256;
    options.avoid_flush_during_shutdown = true;
    options.info_log = make_state_log(directory);
    return options;
}

}  // namespace

ScratchMap::ScratchMap(std::string directory) : directory_(std::move(directory)) {}

ScratchMap::~ScratchMap() = default;

void ScratchMap::put(std::string_view key, std::string_view value) {
    if (!db_)
        require_scratch(directory_,
                        file_format::open(scratch_options(directory_), directory_, db_));
    rocksdb::WriteOptions options;
    options.disableWAL = true;
    require_scratch(directory_, db_->Put(options, slice(key), slice(value)));
}

bool ScratchMap::contains(std::string_view key) const {
    if (!db_) return false;
    rocksdb::PinnableSlice value;
    const rocksdb::Status status = db_->Get({}, db_->DefaultColumnFamily(), slice(key), &value);
    if (!status.IsNotFound()) require_scratch(directory_, status);
    return status.ok();
}

ScratchMap::Cursor::Cursor(const ScratchMap& map, std::string_view first) : map_(map) {
    if (!map.db_) return;
    rocksdb::ReadOptions options = iterator_options();
    options.fill_cache = false;
    at_.reset(map.db_->NewIterator(options));
    at_->Seek(slice(first));
}

ScratchMap::Cursor::~Cursor() = default;

bool ScratchMap::Cursor::valid() const {
    if (at_ && !at_->Valid()) require_scratch(map_.directory_, at_->status());
    return at_ && at_->Valid();
}

std::string_view ScratchMap::Cursor::key() const {
    return view(at_->key());
}

std::string_view ScratchMap::Cursor::value() const {
    return view(at_->value());
}

void ScratchMap::Cursor::next() {
    at_->Next();
}

}  // namespace raftbus
