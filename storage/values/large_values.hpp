// SPDX-License-Identifier: MPL-2.0
// large_values: the values of a state that stay where the log has written them. The state's tables
// hold an empty value under such a key; its reference is here. docs/internals/store.md,
// "Large values".
//
// Owns: which values those are, the index, the caches, and how much garbage is too much. Nothing
// here waits for the disk, except fetch_now(). Must not know: commands, threads, clocks.
#pragma once

#include <algorithm>
#include <functional>
#include <memory>
#include <optional>
#include <string_view>
#include <vector>

#include "messages/local/state.hpp"
#include "messages/raft/batch.hpp"
#include "storage/values/cache.hpp"
#include "storage/values/cache_meter.hpp"
#include "storage/values/collection.hpp"
#include "storage/values/index.hpp"
#include "storage/values/live_cache.hpp"
#include "storage/values/options.hpp"

namespace raftbus {

// Values that are on their way from the disk.
class ValueFetch {
public:
    explicit ValueFetch(std::shared_ptr<ValueFiles> files) : files_(std::move(files)) {}
    // Fills them in. For any thread. Throws StateDamaged, or DiskFailed.
    void run() const { files_->read(reads_); }
    std::uint64_t bytes() const { return bytes_; }

private:
    friend class LargeValues;
    const std::shared_ptr<ValueFiles> files_;
    std::vector<ValueRead> reads_;
    std::vector<SharedBytes> values_;  // the memory of each read
    std::vector<bool> in_bulk_;        // For each read, whether read_in_bulk() has requested it.
    FilePins pins_;
    std::uint64_t bytes_ = 0;
};

class LargeValues {
public:
    // Without `files` no value is large.
    LargeValues(std::shared_ptr<ValueFiles> files, const LargeValueOptions& options)
        : files_(std::move(files)), options_(options), cache_(options.cache_bytes) {}

    const std::shared_ptr<ValueFiles>& files() const { return files_; }
    const ValueIndex& index() const { return index_; }
    // For a state that was opened or installed. Returns the old index.
    ValueIndex replace(ValueIndex index);
    ValueUsage usage() const;
    // Any thread may call these two methods.
    std::uint64_t cached_bytes() const { return cache_.bytes() + live_.bytes(); }
    const CacheMeter& cache_meter() const { return cache_meter_; }

    // The cache of live values may use up to this much memory. It keeps the values that were read,
    // and those that replace them. With `keeps_writes`, it keeps every new value, except
    // that a new key evicts nothing.
    void lend_to_cache(std::uint64_t bytes, bool keeps_writes);
    std::uint64_t borrowed_bytes() const { return live_.bytes(); }

    // ---- writes

    // This batch is applied from now on; null: none, or none whose values may stay in the log.
    void applying(const Batch* batch);
    // True if the value is a part of that batch's body, and can stay in the log.
    bool in_log(std::string_view value) {
        if (!batch_ || value.size() < options_.threshold || !in_body(value)) return false;
        if (!segment_) locate_batch();
        return true;
    }
    // True if, in addition, the index has room for the key.
    bool takes(std::string_view key, std::string_view value) {
        return in_log(value) &&
               (index_.memory_bytes() < options_.index_bytes_max || index_.find(key) != nullptr);
    }
    // Returns the place, the size and the checksum of such a value.
    ValueRef reference_to(std::string_view value, std::uint32_t crc) const;
    // These two methods return the file of such a value, and its bytes without a copy.
    const FilePin& file_of_batch() const { return segment_; }
    SharedBytes share(std::string_view value) const { return batch_->body.part(value); }
    // Stores a reference to such a value. Returns the one that it replaces.
    std::optional<ValueRef> set(std::string_view key, std::string_view value, std::uint32_t crc,
                                std::uint64_t revision, WallTime expires_at, KeyOrigin origin = {});
    void erase(std::string_view key) {
        if (const ValueRef* ref = live_.empty() ? nullptr : index_.find(key))
            live_.take(ref->place);
        index_.erase(key);
    }
    // Erases one of very many keys. Call lend_to_cache() now and then, which frees their values.
    void erase_in_bulk(std::string_view key) {
        if (const ValueRef* ref = live_.empty() ? nullptr : index_.find(key))
            live_.abandon(ref->place);
        index_.erase(key);
    }

    // ---- reads

    // The value; or, if wanted() has grown, memory that the next fetch will fill with it.
    SharedBytes read(const ValueRef& ref);
    // Like read(), for a scan of several pages. The value displaces no other one from the caches.
    SharedBytes read_in_bulk(const ValueRef& ref);
    bool on_disk_only(std::string_view key) const {
        const ValueRef* ref = index_.find(key);
        return ref && !cached(*ref);
    }
    // Has the next fetch, if there is one, bring the key's value into the cache, if that has room.
    void read_ahead(std::string_view key);
    std::size_t wanted() const { return wanted_ ? wanted_->reads_.size() : 0; }
    // What is wanted now is needed by the batch: awaited() is true until it has come.
    void await() { awaited_ = wanted_; }
    bool awaited() const { return awaited_ != nullptr; }
    // Null if nothing is wanted. Call end_fetch() when it has run without an error.
    std::shared_ptr<ValueFetch> begin_fetch() { return std::exchange(wanted_, nullptr); }
    void end_fetch(ValueFetch& fetch);
    // All three steps, in this thread.
    void fetch_now();

    // ---- flushes

    // Returns the bytes that count towards the next flush: its notes, and the values that were set
    // since the last one began. A large index under heavy load exempts some of those values.
    std::uint64_t unflushed_bytes() const {
        return unflushed_ - std::min(unflushed_, flush_slack()) + index_.changes().notes.bytes();
    }
    // The next one has these bytes of keys and small values to write.
    void table_holds(std::uint64_t bytes) { table_bytes_ = bytes; }
    // One would free room on the disk that is worth it.
    bool wants_flush() const { return wants_flush_; }
    // Returns the notes for a flush. Files are freed by flushed(), once that is durable.
    NoteRun freeze();
    void flushed();

    // ---- garbage

    // Collections leave the files alone for which `kept` is true, because the history keeps them.
    void spare_files(std::function<bool(FileNumber)> kept) { kept_ = std::move(kept); }
    // There are large values or value files: tick() is to be called once a second.
    bool in_use() const;
    void tick();
    // The log has no room: for some seconds even a little garbage is worth collecting.
    void need_room() { needy_ticks_ = written_.size(); }
    // Null if none is due. Call end_collection() when its copy() has returned.
    std::shared_ptr<Collection> begin_collection();
    // False: nothing was copied, because the disk is full or a value is damaged.
    bool end_collection(Collection& collection);
    // Garbage has grown faster than it was collected, as of the last begin_collection().
    bool overloaded() const { return overloaded_; }
    // Bytes per second that may be copied.
    std::uint64_t collect_rate() const { return collect_rate_ + recent(); }
    // The part of that rate which the option or the cluster sets.
    std::uint64_t collect_setting() const { return collect_rate_; }
    // In place of the option.
    void collect_at(std::uint64_t rate) { collect_rate_ = rate; }

private:
    bool in_body(std::string_view value) const {
        const auto address = [](const char* byte) {
            return reinterpret_cast<std::uintptr_t>(byte);
        };
        return address(value.data()) - address(batch_->body.data()) < batch_->body.size();
    }
    void locate_batch();
    std::optional<SharedBytes> cached(const ValueRef& ref) const;
    // Bytes of large values that were written in about the last two seconds.
    std::uint64_t recent() const { return written_[0] + written_[1] + written_[2]; }
    std::uint64_t garbage_level() const;
    std::uint64_t flush_slack() const;
    void weigh_flush();

    const std::shared_ptr<ValueFiles> files_;
    const LargeValueOptions options_;
    std::uint64_t collect_rate_ = options_.collect_rate;
    ValueIndex index_;
    ValueCache cache_;
    LiveValueCache live_;
    bool keeps_writes_ = false;
    CacheMeter cache_meter_;

    std::optional<Batch> batch_;
    FilePin segment_;  // that holds its body; null: not looked up yet
    ValuePlace body_;

    std::shared_ptr<ValueFetch> wanted_, awaited_;

    std::uint64_t unflushed_ = 0;
    std::uint64_t table_bytes_ = 0;
    FilePins frozen_;  // emptied before the flush that is under way or put off
    bool wants_flush_ = false;
    bool overloaded_ = false;
    std::array<std::uint64_t, 3> written_{};  // bytes since the last tick, and of the two before
    std::uint64_t round_part_ = 1;  // rounds are smaller by this factor after one found no room
    std::size_t needy_ticks_ = 0;
    std::set<FileNumber> spared_;  // a value in each of them is damaged
    std::function<bool(FileNumber)> kept_ = [](FileNumber) { return false; };
};

}  // namespace raftbus
