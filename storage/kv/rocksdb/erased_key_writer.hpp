// SPDX-License-Identifier: MPL-2.0
// erased_key_writer: adds to a flush one tombstone for each stored key in the table's erased
// ranges.
//
// The keys are read from the database while the file is written, so they need no memory. The state
// thus stays free of range tombstones, which earlier releases would ignore.
#pragma once

#include <rocksdb/db.h>
#include <rocksdb/sst_file_writer.h>

#include "storage/kv/records.hpp"
#include "storage/kv/rocksdb/state_files.hpp"
#include "storage/kv/scan_gaps.hpp"

namespace raftbus {

class ErasedKeyWriter {
public:
    // All arguments must outlive this object.
    ErasedKeyWriter(rocksdb::DB& db, const KvGaps& ranges, rocksdb::SstFileWriter& file)
        : next_range_(ranges.all().begin()), last_range_(ranges.all().end()), file_(file) {
        if (ranges.empty()) return;
        rocksdb::ReadOptions options = iterator_options();
        options.fill_cache = false;
        stored_.reset(db.NewIterator(options));
        enter_next_range();
    }

    // Writes the tombstones that precede the record `name`, which the caller writes next. The names
    // must ascend.
    rocksdb::Status write_before(std::string_view name) {
        while (stored_) {
            if (!stored_->Valid() && !stored_->status().ok()) return stored_->status();
            if (!stored_->Valid() || view(stored_->key()) >= end_) {
                enter_next_range();
                continue;
            }
            if (view(stored_->key()) > name) break;
            if (view(stored_->key()) < name)
                if (rocksdb::Status status = file_.Delete(stored_->key()); !status.ok())
                    return status;
            stored_->Next();
        }
        return rocksdb::Status::OK();
    }

private:
    void enter_next_range() {
        if (next_range_ == last_range_) return stored_.reset();
        const auto& [begin, end] = *next_range_++;
        end_ = kv::kUserPrefix + end.value();
        stored_->Seek(kv::kUserPrefix + begin);
    }

    KvGaps::Map::const_iterator next_range_;
    const KvGaps::Map::const_iterator last_range_;
    rocksdb::SstFileWriter& file_;
    std::unique_ptr<rocksdb::Iterator> stored_;  // It is null after the last range.
    std::string end_;                            // The end of the current range.
};

}  // namespace raftbus
