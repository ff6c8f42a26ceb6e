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

#include "base/short_copies.hpp"
#include "storage/kv/apply/execute.hpp"
#include "storage/kv/base.hpp"
#include "storage/kv/key_count/key_counter.hpp"
#include "storage/kv/layer_scanner.hpp"
#include "storage/kv/layers_options.hpp"
#include "storage/kv/lookups/flushed_tables.hpp"
#include "storage/kv/lookups/key_lookups.hpp"
#include "storage/kv/lookups/record_cache.hpp"
#include "storage/kv/metadata/parts.hpp"
#include "storage/kv/state.hpp"
#include "storage/kv/table.hpp"
#include "storage/values/large_values.hpp"

namespace raftbus {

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
    void lower_flush_limits(std::uint64_t per_mille) override;
    bool flush_frees_space() const override;
    bool merges_behind() const override { return demands_.merges_behind; }
    // The job keeps the base and the frozen table alive, not this object.
    std::function<void()> begin_flush_some(Work& work) override;
    bool end_flush() override;
    std::function<void()> leftovers() override;
    std::function<void()> begin_recount() override { return counter_.begin_job(); }
    void end_recount() override { counter_.end_job(table_, frozen_table()); }

    std::function<SnapshotJob()> begin_snapshot(const SnapshotOptions& options) override;
    std::function<ViewJob()> begin_view(const ViewOptions& options) override;
    std::uint64_t sort_bytes() const override { return options_.sort_bytes; }
    std::unique_ptr<IncomingSnapshot> receive_snapshot() override { return base_->receive(); }
    InstallJob begin_install(std::unique_ptr<IncomingSnapshot> snapshot, EntryId last,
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
    std::optional<ScanAnswer> read_records(const ScanQuery& query, Work& work) override {
        return scanner_.scan_records(table_, frozen_table(), query, work);
    }
    std::optional<KvFound> find_scanned(const Item& item) override;
    std::optional<ScanAnswer> scan_in_layers(const ScanQuery& query, bool in_parts, Work& work);
    const KvTable* frozen_table() const { return frozen_ ? &frozen_->table : nullptr; }
    void end_batch(const BatchHeader& header);
    void follow_settings();
    void resize_caches();
    void fit_flushed_tables();
    void freeze();
    // What the base holds, and what is damaged in its notes; empty if they are intact.
    struct Loaded {
        KvParts parts;
        ValueIndex references;
        KeySample key_sample;
        BaseDemands demands;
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
        BaseDemands demands;           // The job sets them after it has written the table.
    };
    // A flush is wanted as soon as one of these is reached. None exceeds its option.
    struct FlushLimits {
        std::uint64_t bytes, replay_bytes, replay_entries;
    };

    const KvLayersOptions options_;
    FlushLimits flush_limits_{options_.flush_bytes, options_.replay_bytes, options_.replay_entries};
    const std::shared_ptr<KvBase> base_;
    KeyLookups lookups_{base_};
    RecordCache records_;
    std::uint64_t base_keys_ = 0;  // The number of keys when the last flush ended.
    BaseDemands demands_;          // These are of the same time.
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
