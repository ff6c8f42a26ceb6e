// SPDX-License-Identifier: MPL-2.0
// layers: the state as layers, the newest on top: a table of what has changed since the last flush,
// the frozen table that a flush is writing, if there is one, and a durable base. Reads look through
// all of them. Large values are in none of them (storage/values/large_values.hpp).
//
// Besides keys, the base holds notes: small named records, which are read at start and then kept in
// memory.
//
// Owns: the tables, when a flush is worth it, and that commands change nothing but the top layer.
// Must not know: what the base is.
#pragma once

#include <memory>

#include "messages/short_copies.hpp"
#include "storage/kv/commands/execute.hpp"
#include "storage/kv/key_count/key_counter.hpp"
#include "storage/kv/layer_scanner.hpp"
#include "storage/kv/lookups/flushed_tables.hpp"
#include "storage/kv/lookups/key_lookups.hpp"
#include "storage/kv/lookups/record_cache.hpp"
#include "storage/kv/state.hpp"
#include "storage/kv/table.hpp"
#include "storage/values/large_values.hpp"

namespace raftbus {

// The durable layer. Errors: throws StateDamaged if something cannot be read as it was written,
// otherwise DiskFailed.
class KvBase : public SegmentStore {
public:
    // Nullopt if the key is not there. The view is valid until the next call.
    virtual std::optional<KvFound> find(std::string_view key) = 0;
    // The defaults of the next two methods suit a base that is in memory and has one thread.
    // Sets `found` as find() would, or returns false if the answer requires a read from the disk.
    virtual bool find_cached(std::string_view key, std::optional<KvFound>& found) {
        found = find(key);
        return true;
    }
    // Returns a copy of what find() would return. Several threads may call it at once, beside all
    // other methods except install().
    virtual MaybeRecord load(std::string_view key) { return record_of(find(key)); }
    // Units of work that one look-up may take besides Work::kFind.
    virtual std::uint64_t find_cost() const { return 0; }
    // Over the query's range, in its direction. The range may be empty but does not end before it
    // starts. `query` and the base must outlive the cursor. The cursor is lost once a single step
    // would have to pass over more than `hidden_max` entries; 0: any number, and then it may be
    // used on another thread, like write().
    virtual std::unique_ptr<KvCursor> cursor(const ScanQuery& query, std::uint64_t hidden_max) = 0;
    // Returns a cursor like cursor(), which is also lost instead of waiting for the disk. No other
    // method may be called on this thread while that cursor exists.
    virtual std::unique_ptr<KvCursor> cached_cursor(const ScanQuery& query,
                                                    std::uint64_t hidden_max) {
        return cursor(query, hidden_max);
    }

    // About how many keys there are. `references`: how many of its notes are those, or on leases.
    virtual std::uint64_t keys(std::uint64_t references) = 0;
    // Calls `use` for each note whose name begins with `space`.
    using UseNote = KvParts::UseNote;
    virtual void each_note(char space, const UseNote& use) = 0;

    // Writes the table's keys, erased ranges and notes and the progress in one atomic step: a crash
    // leaves all of it or nothing. Durable when it returns. May run on another thread while other
    // members are called; nobody changes the table meanwhile. False: the disk has no room, and
    // nothing has changed.
    virtual bool write(const KvTable& table, const KvProgress& progress) = 0;

    // See KvSnapshots. `attachments` may be null.
    virtual std::shared_ptr<Snapshot> snapshot(std::shared_ptr<Attachments> attachments,
                                               const SnapshotOptions& options) = 0;
    virtual std::unique_ptr<IncomingSnapshot> receive() = 0;
    // The error says why what was received is not a sound state up to `last`, or not the one with
    // that digest. If it refers to large values, `adopt` sees it before it takes this one's place.
    using Adopt = std::function<Status(KvBase& incoming, ReceivedAttachments& attachments)>;
    virtual Status install(IncomingSnapshot& snapshot, EntryId last,
                           std::optional<std::uint64_t> digest, const Adopt& adopt) = 0;
    virtual bool installed() const = 0;
    // What was written or installed last.
    virtual KvProgress progress() = 0;
};

struct KvLayersOptions {
    // A flush is wanted as soon as one of these is reached.
    std::uint64_t flush_bytes = 48 << 20;       // of the table, and of new large values
    std::uint64_t replay_bytes = 256 << 20;     // batches that a restart would have to apply again
    std::uint64_t replay_entries = 10'000'000;  // entries in them
    OutcomeNoteLimits outcome_notes;
    SessionLimits sessions;  // the same on all nodes
    LargeValueOptions values;
    HistoryLimits history;
    CommandLimits commands;                               // the same on all nodes
    std::size_t sampled_keys_max = KeySample::kCapacity;  // The count is exact up to this number.
    // The size of a segment of the history, unless a third of `flush_bytes` is less.
    std::uint64_t segment_bytes = KvHistory::kSegmentBytesMax;
    DeletionLimits deletions;
    // The caches of records and of large values share what the parts in memory and the base's
    // filters leave of these bytes.
    std::uint64_t record_cache_bytes = 0;
    // The user's machine, which must outlive the state and its jobs; null if the program has none.
    const MachineType* machine = nullptr;
};

class KvLayers : public KvState, private CommandTarget {
public:
    // Errors: throws DiskFailed or MachineFailed. CHECKs that no limit is 0. `files` are those of
    // the open log that holds the batches which will be applied; null: all values are stored like
    // small ones.
    KvLayers(std::shared_ptr<KvBase> base, const KvLayersOptions& options,
             std::shared_ptr<ValueFiles> files = nullptr);

    const KvParts& parts() const override { return parts_; }
    EntryId flushed() const override { return flushed_; }
    // Without a usable sample, an overwritten key may count several times until the recount ends.
    std::uint64_t keys() const override;
    const std::string& damage() const override { return damage_; }
    LargeValues& values() override { return values_; }
    KeyLookups& lookups() override { return lookups_; }
    KvHistory& history() override { return parts_.history; }
    MachineState& machine() override { return parts_.machine; }
    std::shared_ptr<SegmentStore> segments() override;

    bool apply_some(const Batch& batch, std::vector<CommandOutcome>* outcomes, Work& work) override;
    void detach_deletions() override { parts_.detaches = true; }
    std::optional<Transacted> delete_some(Work& work) override;
    void tell_changes_to(ChangeSink* sink) override { changes_ = sink; }
    void log_begins_at(LogIndex first) override { parts_.outcome_notes.compact_before(first); }

    std::optional<Item> get_some(std::string_view key, Work& work) override;
    WallTime expiry_of(std::string_view key, Work& work) override;
    std::uint64_t revision_of(std::string_view key, Work& work) override;
    std::optional<ScanAnswer> scan_some(const ScanQuery& query, Work& work) override {
        return scan_in_layers(query, /*in_parts=*/false, work);
    }
    std::function<void()> begin_skip_tombstones() override {
        return scanner_.begin_skip_tombstones();
    }
    bool reads_ahead() const override { return scanner_.reads_ahead(); }
    void end_skip_tombstones() override { scanner_.end_skip_tombstones(); }
    void expect(std::span<const std::string_view> keys) override {
        table_.expect(keys);
        values_.index().expect(keys);
    }
    void expect_reads(std::span<const std::string_view> keys) override;
    KeyRuns& key_runs() override { return parts_.key_runs; }

    std::uint64_t unflushed_bytes() const override;
    bool wants_flush() const override;
    bool flush_frees_space() const override;
    // The job keeps the base and the frozen table alive, not this object.
    std::function<void()> begin_flush_some(Work& work) override;
    bool end_flush() override;
    std::function<void()> leftovers() override;
    std::function<void()> begin_recount() override { return counter_.begin_job(); }
    void end_recount() override { counter_.end_job(table_, frozen_table()); }

    std::function<std::shared_ptr<Snapshot>()> begin_snapshot(
        const SnapshotOptions& options) override;
    std::unique_ptr<IncomingSnapshot> receive_snapshot() override { return base_->receive(); }
    std::function<Status()> begin_install(std::unique_ptr<IncomingSnapshot> snapshot, EntryId last,
                                          std::optional<std::uint64_t> digest = {}) override;
    void end_install(bool installed) override;
    bool installed() const override { return base_->installed(); }

    const RecordCache& record_cache() const { return records_; }
    // Returns the memory of that cache, and of the flushed tables that share its capacity.
    std::uint64_t cached_record_bytes() const { return records_.bytes() + flushed_tables_.bytes(); }

private:
    std::optional<KvFound> find(std::string_view key) override;
    std::optional<KvFound> find_small(std::string_view key, Work& work);
    bool fetch(std::string_view key) override;
    void fetch_along(std::string_view key) override { values_.read_ahead(key); }
    bool set(std::string_view key, std::string_view value, std::uint32_t crc,
             std::uint64_t revision, WallTime expires_at, KeyOrigin origin) override;
    ChangePlaces places_of(std::string_view key, std::string_view value,
                           std::uint32_t crc) override;
    void erase(std::string_view key, std::optional<std::string_view> range_start) override;
    std::optional<ScanAnswer> read(const ScanQuery& query, Work& work) override;
    std::optional<ScanAnswer> scan_in_layers(const ScanQuery& query, bool in_parts, Work& work);
    const KvTable* frozen_table() const { return frozen_ ? &frozen_->table : nullptr; }
    void follow_settings();
    void resize_caches();
    void fit_flushed_tables();
    void freeze();
    // What the base holds, and what is damaged in its notes; empty if they are intact.
    struct Loaded {
        KvParts parts;
        ValueIndex references;
        KeySample key_sample;
        std::string damage;
    };
    static Loaded loaded(KvBase& base, const KvLayersOptions& options, const ValueFiles* files);
    void take(Loaded loaded);
    // The changes that one flush writes. The job shares them, and may outlive this object.
    struct Frozen {
        KvTable table;  // The job adds the metadata records of the next two members.
        Expiries::Changes expiries;
        std::vector<std::function<void(KvTable&)>> metadata;
        std::shared_ptr<HistoryWrite> history;  // The job runs it first.
        KvProgress progress;
        std::uint64_t references = 0;  // The number of large values and of lease records.
        bool written = false;          // The job sets this flag if the disk had enough space.
    };

    const KvLayersOptions options_;
    const std::shared_ptr<KvBase> base_;
    KeyLookups lookups_{base_};
    RecordCache records_;
    std::uint64_t base_keys_ = 0;  // The number of keys when the last flush ended.
    EntryId flushed_;

    std::string damage_;  // of the notes in the base
    KvTable table_;
    KvParts parts_;
    std::vector<SettingValue> followed_;       // the settings that are in force here
    std::optional<BatchExecution> execution_;  // of a batch that is not done yet
    std::uint64_t replay_bytes_ = 0;           // of batches applied to table_
    ShortCopies answers_;
    ChangeSink* changes_ = nullptr;
    Work* work_ = nullptr;  // valid during apply_some()

    LargeValues values_;
    LayerScanner scanner_{base_, values_, lookups_};
    KeyCounter counter_{base_};
    std::uint64_t references_flushed_ = 0;  // with the notes on leases
    // What the batch has asked for last; complete unless values_ awaits it.
    std::optional<std::pair<ValueRef, SharedBytes>> fetched_;

    std::optional<ScanAnswer> fetched_scan_;

    std::shared_ptr<Loaded> installed_;                 // by the installation under way
    std::shared_ptr<Frozen> frozen_;                    // null: no flush is under way or postponed
    bool flushing_ = false;                             // The job of a flush has been handed out.
    std::vector<std::shared_ptr<const void>> retired_;  // no longer used, but not freed yet
    FlushedTables flushed_tables_{retired_};
};

}  // namespace raftbus
