// SPDX-License-Identifier: MPL-2.0
// cursor: walks over users' keys in RocksDB.
#pragma once

#include <rocksdb/db.h>

#include "storage/kv/records.hpp"
#include "storage/kv/rocksdb/failures.hpp"
#include "storage/kv/rocksdb/hidden_count.hpp"
#include "storage/kv/rocksdb/state_files.hpp"

namespace raftbus {

class RocksdbCursor final : public KvCursor {
public:
    RocksdbCursor(rocksdb::DB& db, const std::string& directory, const ScanQuery& query,
                  std::uint64_t hidden_max, bool fills_cache = true)
        : directory_(directory), reverse_(query.reverse) {
        if (query.end) {
            end_ = kv::kUserPrefix;
            end_ += query.end->view();
        } else {
            end_ = kv::kUserEnd;
        }
        end_slice_ = end_;
        rocksdb::ReadOptions options;
        options.iterate_upper_bound = &end_slice_;
        options.max_skippable_internal_keys = hidden_max;
        options.fill_cache = fills_cache;
        if (reverse_) {
            start_ = kv::kUserPrefix + std::string(query.start.view());
            start_slice_ = start_;
            options.iterate_lower_bound = &start_slice_;
        }
        iterator_.reset(db.NewIterator(options));
        reverse_ ? seek_before(end_) : seek_to(query.start.view());
    }
    bool valid() const override { return iterator_->Valid(); }
    void next() override {
        const HiddenCount count(hidden_);
        reverse_ ? iterator_->Prev() : iterator_->Next();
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
    std::uint64_t hidden() const override { return hidden_; }
    std::string_view key() const override { return view(iterator_->key()).substr(1); }
    bool erased() const override { return false; }
    std::string_view value() const override { return found_.value; }
    std::uint64_t revision() const override { return found_.revision; }

private:
    void seek_to(std::string_view key) {
        const HiddenCount count(hidden_);
        iterator_->Seek(kv::kUserPrefix + std::string(key));
        check();
    }

    // `name`: as RocksDB has it.
    void seek_before(const std::string& name) {
        const HiddenCount count(hidden_);
        iterator_->SeekForPrev(name);
        if (iterator_->Valid() && view(iterator_->key()) >= name) iterator_->Prev();
        check();
    }

    void check() {
        lost_ = iterator_->status().IsIncomplete();
        if (lost_) return;
        require_read(directory_, iterator_->status());
        if (!iterator_->Valid()) return;
        const std::optional<KvFound> found = kv::decode_record(view(iterator_->value()));
        if (!found) throw_damaged(directory_, "a value without a revision");
        found_ = *found;
    }

    const std::string& directory_;
    const bool reverse_;
    std::string start_, end_;                 // the first only in reverse
    rocksdb::Slice start_slice_, end_slice_;  // of them
    std::unique_ptr<rocksdb::Iterator> iterator_;
    KvFound found_;  // at the present key
    bool lost_ = false;
    std::uint64_t hidden_ = 0;
};

}  // namespace raftbus
