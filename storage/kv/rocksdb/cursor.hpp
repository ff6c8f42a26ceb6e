// SPDX-License-Identifier: MPL-2.0
// cursor: walks over users' keys in RocksDB.
#pragma once

#include <rocksdb/db.h>

#include "storage/kv/records.hpp"
#include "storage/kv/rocksdb/failures.hpp"
#include "storage/kv/rocksdb/hidden_count.hpp"
#include "storage/kv/rocksdb/state_files.hpp"
#include "storage/kv/rocksdb/table_file.hpp"

namespace raftbus {

class RocksdbCursor final : public KvCursor {
public:
    RocksdbCursor(rocksdb::DB& db, const std::string& directory, const ScanQuery& query,
                  std::uint64_t hidden_max, bool writable, bool waits_for_disk = true)
        : directory_(directory), reverse_(query.reverse) {
        if (!waits_for_disk) without_waits_.emplace();
        if (query.end) {
            end_ = kv::kUserPrefix;
            end_ += query.end->view();
        } else {
            end_ = kv::kUserEnd;
        }
        end_slice_ = end_;
        rocksdb::ReadOptions options = iterator_options();
        options.iterate_upper_bound = &end_slice_;
        options.max_skippable_internal_keys = hidden_max;
        // The last reader of merged files would otherwise unlink them, also on the main thread.
        // RocksDB 7.8 allows this option only for a writable database.
        options.background_purge_on_iterator_cleanup = writable;
        options.fill_cache = query.limit < kBulkScanKeys;
        if (reverse_) {
            start_ = kv::kUserPrefix + std::string(query.start.view());
            start_slice_ = start_;
            options.iterate_lower_bound = &start_slice_;
        }
        iterator_.reset(db.NewIterator(options));
        reverse_ ? seek_before(end_) : seek_to(query.start.view());
    }
    bool valid() const override { return valid_; }
    void next() override {
        hidden_ = count_.during([&] { reverse_ ? iterator_->Prev() : iterator_->Next(); });
        check();
    }
    void seek(std::string_view key) override {
        hidden_ = 0;
        if (!valid() || (this->key() >= key) != reverse_) return;
        if (reverse_) return seek_before(std::max(start_, kv::kUserPrefix + std::string(key)));
        if (view(end_slice_) <= kv::kUserPrefix + std::string(key))
            key = view(end_slice_).substr(1);
        seek_to(key);
    }
    bool lost() const override { return lost_; }
    bool cold() const override { return cold_; }
    std::string lost_at() const override {
        std::string name;
        require_read(directory_, iterator_->GetProperty("rocksdb.iterator.internal-key", &name));
        return name.substr(1);
    }
    std::uint64_t hidden() const override { return hidden_; }
    std::string_view key() const override { return key_; }
    bool erased() const override { return false; }
    std::string_view value() const override { return found_.value; }
    std::uint64_t revision() const override { return found_.revision; }
    KeyOrigin origin() const override { return found_.origin; }
    WallTime expires_at() const override { return found_.expires_at; }

private:
    void seek_to(std::string_view key) {
        hidden_ = count_.during([&] { iterator_->Seek(kv::kUserPrefix + std::string(key)); });
        check();
    }

    // `name`: as RocksDB has it.
    void seek_before(const std::string& name) {
        hidden_ = count_.during([&] {
            iterator_->SeekForPrev(name);
            if (iterator_->Valid() && view(iterator_->key()) >= name) iterator_->Prev();
        });
        check();
    }

    // Reading the status visits every file, and a valid iterator has no error.
    void check() {
        valid_ = iterator_->Valid();
        if (!valid_) {
            cold_ = iterator_->status().IsBusy();
            lost_ = cold_ || iterator_->status().IsIncomplete();
            if (!lost_) require_read(directory_, iterator_->status());
            return;
        }
        key_ = view(iterator_->key()).substr(1);
        const std::optional<KvFound> found = kv::decode_record(view(iterator_->value()));
        if (!found) throw_damaged(directory_, "a value without a revision");
        found_ = *found;
    }

    const std::string& directory_;
    const bool reverse_;
    std::string start_, end_;                 // the first only in reverse
    rocksdb::Slice start_slice_, end_slice_;  // of them
    std::optional<WithoutDiskWaits> without_waits_;
    std::unique_ptr<rocksdb::Iterator> iterator_;
    const HiddenCount count_;
    bool valid_ = false;
    std::string_view key_;
    KvFound found_;  // at the present key
    bool lost_ = false, cold_ = false;
    std::uint64_t hidden_ = 0;
};

}  // namespace raftbus
