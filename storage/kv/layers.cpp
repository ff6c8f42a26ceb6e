// SPDX-License-Identifier: MPL-2.0
#include "storage/kv/layers.hpp"

#include <algorithm>
#include <utility>

#include "base/check.hpp"
#include "storage/disk/disk.hpp"
#include "storage/kv/apply/long_deletion.hpp"
#include "storage/kv/history/node_segments.hpp"
#include "storage/kv/view/view_source.hpp"
#include "storage/values/transfer.hpp"

namespace raftbus {
namespace {

std::optional<KvFound> found_at(const KvTable::Record* record) {
    if (!record) return std::nullopt;
    return KvFound{record->value(), record->revision, record->expires_at(), 0, record->origin()};
}

bool configures_history(const std::vector<SettingValue>& settings) {
    return std::ranges::any_of(settings, [](const SettingValue& setting) {
        return setting.name.starts_with("history-") && setting.value != 0;
    });
}

}  // namespace

KvLayers::KvLayers(std::shared_ptr<KvBase> base, const KvLayersOptions& options,
                   std::shared_ptr<ValueFiles> files)
    : options_(options), base_(std::move(base)), values_(std::move(files), options.values) {
    CHECK(options.flush_bytes > 0 && options.replay_entries > 0 && options.values.collect_rate > 0);
    values_.spare_files(
        [this](FileNumber file) { return parts_.history.log().files().keeps(file); });
    take(loaded(*base_, options_, values_.files().get()));
    retired_.clear();
}

// Reads what the base holds.
KvLayers::Loaded KvLayers::loaded(KvBase& base, const KvLayersOptions& options,
                                  const ValueFiles* files) {
    Loaded loaded;
    loaded.parts.limits = options.commands;
    loaded.parts.deletion_limits = options.deletions;
    loaded.parts.sessions = Sessions(options.sessions);
    loaded.parts.outcome_notes = OutcomeNotes(options.outcome_notes);
    // The history's pages in memory take about as much as the table.
    loaded.parts.history = KvHistory(
        std::clamp<std::uint64_t>(options.flush_bytes / 3, 1, options.segment_bytes), files);
    loaded.parts.progress = base.progress();
    loaded.parts.machine = MachineState(options.machine);
    loaded.damage = damage_in([&] {
        loaded.parts.load(std::bind_front(&KvBase::each_note, &base), base);
        base.each_note(ValueRef::kSpace, [&](std::string_view name, std::string_view content) {
            loaded.references.load(name, content, files);
        });
        loaded.parts.machine.load(std::bind_front(&KvBase::each_note, &base));
    });
    if (files && !loaded.damage.empty()) loaded.references.keep(files->pin_all());
    if (base.installed()) loaded.parts.history.forget_disk_cut();
    loaded.parts.read_configuration();
    const KvProgress& progress = loaded.parts.progress;
    loaded.parts.last_change.loaded(progress.applied.index, loaded.parts.tracks_last_change(),
                                    progress.applied.index == progress.configuration.index);
    loaded.key_sample =
        KeyCounter::stored_in(base, loaded.parts.progress.applied.index, options.sampled_keys_max);
    loaded.demands = base.demands();
    return loaded;
}

void KvLayers::take(Loaded loaded) {
    loaded.parts.detaches = parts_.detaches;
    parts_ = std::move(loaded.parts);
    damage_ = std::move(loaded.damage);
    demands_ = loaded.demands;
    references_flushed_ = loaded.references.size() + parts_.leases.notes();
    retired_.push_back(std::make_shared<ValueIndex>(values_.replace(std::move(loaded.references))));
    flushed_ = parts_.progress.applied;
    counter_.replace(std::move(loaded.key_sample));
    parts_.history.set_last_change(parts_.last_change.revision());
    follow_settings();
    parts_.history.follow(parts_.floor, parts_.key_versions);
    records_.clear();
    flushed_tables_.clear();
    base_keys_ = counter_.count().value_or(0);
    resize_caches();
}

// Every miss needs the base's filters and indexes, so they take precedence over records. Each cache
// can claim half of the rest, and may use more while the other one does not need it.
void KvLayers::resize_caches() {
    const std::uint64_t all = options_.record_cache_bytes;
    if (all == 0) return flushed_tables_.clear();
    const std::uint64_t taken =
        parts_.memory_bytes() + values_.index().memory_bytes() + demands_.index_bytes;
    const std::uint64_t shared = all - std::min(all, taken);
    constexpr std::uint64_t kGrowthOneIn = 16;
    const std::uint64_t for_records =
        std::min(cached_record_bytes() + shared / kGrowthOneIn, shared / 2);
    // Key versions are on for etcd's clients, whose watches ask for the replaced values.
    values_.lend_to_cache(shared - for_records, /*keeps_writes=*/parts_.key_versions);
    records_.resize(shared - std::min(shared, values_.borrowed_bytes()));
    fit_flushed_tables();
}

// Keys that were read take precedence over keys that were only written.
void KvLayers::fit_flushed_tables() {
    flushed_tables_.shrink_to(records_.capacity() -
                              std::min(records_.capacity(), records_.bytes()));
}

void KvLayers::follow_settings() {
    followed_ = parts_.settings;
    const auto in_force = [&](std::string_view name, std::uint64_t option) {
        return setting_in(followed_, name, option).value;
    };
    const HistoryLimits& history = options_.history;
    parts_.history.limit({in_force("history-time", history.time_ms),
                          in_force("history-revisions", history.revisions),
                          in_force("history-bytes", history.bytes)},
                         parts_.progress.applied.index);
    values_.collect_at(in_force("collect-rate", options_.values.collect_rate));
}

bool KvLayers::apply_some(const Batch& batch, std::vector<CommandOutcome>* outcomes, Work& work) {
    CommandTarget& target = *this;
    CHECK(!values_.awaited(), "a batch goes on when its values have come");
    if (!execution_) {
        if (parts_.key_runs.wants_division() && !parts_.deletion)
            parts_.key_runs.divide([&](const ScanQuery& keys) { return read(keys, work); });
        execution_.emplace(batch, target, parts_);
        parts_.last_change.begin_batch();
        parts_.history.set_last_change({});
        values_.applying(&batch);
    }
    CHECK(batch.header.first == parts_.progress.applied.index.next(),
          "a batch that is not done comes again before the next one");
    work_ = &work;
    if (!execution_->go_on(batch, outcomes, changes_, work)) return false;
    CHECK(parts_.progress.applied == batch.last(), "a batch that is done is applied");
    execution_.reset();
    end_batch(batch.header);
    resize_caches();
    values_.applying(nullptr);
    values_.table_holds(table_.bytes());
    fetched_.reset();
    replay_bytes_ += batch.bytes();
    constexpr std::uint64_t kTableBytesPerKey = 100;
    if (parts_.deletion && batch.header.kind == BatchKind::commands &&
        batch.header.last().value > parts_.deletion->revision())
        parts_.deletion->overtaken_by(batch.bytes() + batch.header.count * kTableBytesPerKey);
    return true;
}

// Brings the store's revision and the history up to date. A client may resume a watch at the
// store's revision, so a new history must not begin after the events of that revision.
void KvLayers::end_batch(const BatchHeader& header) {
    const bool is_gap = header.kind == BatchKind::tick && header.count > 1;
    const bool configured = parts_.settings != followed_;
    if (is_gap ||
        (configured && !configures_history(followed_) && configures_history(parts_.settings)))
        parts_.last_change.raise_to(header.last());
    parts_.last_change.end_batch(header.last(), parts_.tracks_last_change());
    parts_.history.set_last_change(parts_.last_change.revision());
    if (configured) follow_settings();
    if (is_gap) parts_.history.skip(header.first.previous(), header.last());
    parts_.history.follow(parts_.floor, parts_.key_versions);
    parts_.history.trim(header.last(), parts_.progress.clock);
}

std::optional<Transacted> KvLayers::delete_some(Work& work) {
    CHECK(!values_.awaited() && (!execution_ || parts_.deletion->awaited()));
    work_ = &work;
    std::optional<Transacted> outcome = parts_.deletion->go_on(changes_, work);
    if (outcome) parts_.deletion.reset();
    resize_caches();
    return outcome;
}

std::uint64_t KvLayers::keys() const {
    if (const auto counted = counter_.count()) return *counted;
    const auto beneath = static_cast<std::int64_t>(base_->keys(references_flushed_));
    const std::int64_t frozen = frozen_ ? frozen_->table.more_keys() : 0;
    return static_cast<std::uint64_t>(
        std::max<std::int64_t>(0, beneath + frozen + table_.more_keys()));
}

std::optional<Item> KvLayers::get_some(std::string_view key, Work& work) {
    if (const ValueRef* large = values_.index().find(key))
        return Item{
            {}, values_.read(*large), large->revision, large->origin, parts_.leases.of(key)};
    const std::optional<KvFound> found = find_small(key, work);
    if (!found) return std::nullopt;
    return Item{
        {}, answers_.copy(found->value), found->revision, found->origin, parts_.leases.of(key)};
}

WallTime KvLayers::expiry_of(std::string_view key, Work& work) {
    if (const ValueRef* large = values_.index().find(key)) return large->expires_at;
    return find_small(key, work).value_or(KvFound()).expires_at;
}

std::uint64_t KvLayers::revision_of(std::string_view key, Work& work) {
    if (const ValueRef* large = values_.index().find(key)) return large->revision;
    return find_small(key, work).value_or(KvFound()).revision;
}

std::uint64_t KvLayers::unflushed_bytes() const {
    return table_.bytes() + values_.unflushed_bytes() + parts_.unflushed_bytes();
}

bool KvLayers::wants_flush() const {
    if (frozen_) return !flushing_;  // A postponed flush is wanted again.
    // A node needs its keyring at start, before any leader can tell it what is committed.
    if (parts_.keyring.changed() > flushed_.index) return true;
    if (counter_.wants_flush()) return true;
    const std::uint64_t replay = parts_.progress.applied.index.distance_from(flushed_.index);
    return values_.wants_flush() || unflushed_bytes() >= flush_limits_.bytes ||
           replay_bytes_ >= flush_limits_.replay_bytes || replay >= flush_limits_.replay_entries;
}

void KvLayers::lower_flush_limits(std::uint64_t per_mille) {
    CHECK(per_mille < 1'000, "a limit stays above 0");
    constexpr std::uint64_t kSmallBytes = 4 << 20, kSmallEntries = 10'000;
    const auto lowered = [&](std::uint64_t limit, std::uint64_t small) {
        return limit <= small ? limit : limit - limit / 1'000 * per_mille;
    };
    flush_limits_ = {.bytes = lowered(options_.flush_bytes, kSmallBytes),
                     .replay_bytes = lowered(options_.replay_bytes, kSmallBytes),
                     .replay_entries = lowered(options_.replay_entries, kSmallEntries)};
}

bool KvLayers::flush_frees_space() const {
    constexpr std::uint64_t kKeysMin = 1'024, kKeysOneIn = 8;
    return table_.erased_beneath() >= std::max(kKeysMin, base_keys_ / kKeysOneIn);
}

std::function<void()> KvLayers::begin_flush_some(Work& work) {
    CHECK(!flushing_, "one flush at a time");
    if (!frozen_) freeze();
    if (!parts_.sessions.note_some(frozen_->table, work)) return {};
    flushing_ = true;
    frozen_->history = parts_.history.begin_flush();
    return [base = base_, segments = segments(), frozen = frozen_] {
        frozen->history->run(*segments);
        for (const auto& add_records : std::exchange(frozen->metadata, {}))
            add_records(frozen->table);
        Expiries::note(std::exchange(frozen->expiries, {}), frozen->table);
        frozen->written = base->write(frozen->table, frozen->progress);
        if (!frozen->written) return;
        frozen->table.drop_notes();
        frozen->demands = base->demands();
    };
}

void KvLayers::freeze() {
    CHECK(!execution_ && !parts_.deletion, "a flush holds whole batches");
    frozen_ = std::make_shared<Frozen>();
    frozen_->expiries = parts_.expiries.take_changes();
    parts_.sessions.freeze();
    frozen_->metadata.push_back(parts_.leases.freeze());
    frozen_->metadata.push_back(parts_.machine.freeze());
    parts_.history.freeze(table_, parts_.progress.applied.index);
    parts_.note_whole(table_);
    parts_.outcome_notes.note_changes(table_);
    counter_.freeze(table_, parts_.progress.applied.index);
    frozen_->metadata.push_back(parts_.outcome_notes.appended().freeze());
    if (parts_.keyring.changed() > flushed_.index)
        table_.note(std::string(1, auth::Keyring::kSpace), parts_.keyring.encode());
    const std::size_t entries = table_.entries().size();  // The job finds the order complete.
    frozen_->table = std::exchange(table_, KvTable(entries));
    frozen_->table.note(values_.freeze());
    frozen_->references = values_.index().size() + parts_.leases.notes();
    frozen_->progress = parts_.progress;
    frozen_->progress.references = values_.index().size() > 0;
    replay_bytes_ = 0;
}

bool KvLayers::end_flush() {
    CHECK(flushing_, "a flush was begun");
    flushing_ = false;
    parts_.machine.end_save();
    parts_.history.end_write(*std::exchange(frozen_->history, nullptr));
    if (!frozen_->written) return false;
    CHECK(frozen_->progress.applied.index >= flushed_.index, "a flush never goes back");
    lookups_.base_written(frozen_->table);
    flushed_ = frozen_->progress.applied;
    references_flushed_ = frozen_->references;
    demands_ = frozen_->demands;
    const std::shared_ptr<const KvTable> table(frozen_, &frozen_->table);
    retired_.push_back(std::exchange(frozen_, nullptr));
    values_.flushed();
    scanner_.base_written();
    counter_.base_written();
    base_keys_ = counter_.count().value_or(0);
    flushed_tables_.add(table, keys());
    resize_caches();
    return true;
}

std::shared_ptr<SegmentStore> KvLayers::segments() {
    return std::make_shared<NodeSegments>(base_, values_.files());
}

std::function<void()> KvLayers::leftovers() {
    if (retired_.empty()) return {};
    return [all = std::exchange(retired_, {})]() mutable { all.clear(); };
}

std::function<SnapshotJob()> KvLayers::begin_snapshot(const SnapshotOptions& options) {
    return [base = base_, files = values_.files(), bytes = options_.values.file_bytes,
            options]() -> SnapshotJob {
        const KvBase::OpenCheckpoint open = base->checkpoint();
        if (!open) return {};
        // Later flushes may give up any file before the checkpoint's references have been read.
        FilePins pins = files ? files->pin_all() : FilePins();
        return [open, files, bytes, used = options, pins = std::move(pins)]() mutable {
            const std::shared_ptr<KvBase> copy = open();
            used.with_history = used.with_history && has_history(*copy);
            auto attachments = attach_values(*copy, files, bytes, used.with_history);
            pins.clear();
            return copy->snapshot(std::move(attachments), used);
        };
    };
}

std::function<ViewJob()> KvLayers::begin_view(const ViewOptions& options) {
    return [base = base_, files = values_.files(), options]() -> ViewJob {
        const KvBase::OpenCheckpoint open = base->checkpoint();
        if (!open) return {};
        return [open, files, options, pins = files ? files->pin_all() : FilePins()] {
            const std::shared_ptr<KvBase> copy = open();
            return copy->frozen_view({copy, files, pins, options});
        };
    };
}

InstallJob KvLayers::begin_install(std::unique_ptr<IncomingSnapshot> snapshot, EntryId last,
                                   std::optional<std::uint64_t> digest) {
    CHECK(!flushing_, "a flush would overwrite what is installed");
    CHECK(!installed_, "one installation at a time");
    installed_ = std::make_shared<Loaded>();
    return [base = base_, options = options_, last, digest, into = installed_,
            files = values_.files(), snapshot = std::move(snapshot)]() -> Status {
        std::vector<FilePin> pins;  // until the new index has its own
        const auto adopt = [&](KvBase& incoming, ReceivedAttachments& attachments) -> Status {
            auto adopted = adopt_values(incoming, attachments, files.get());
            if (!adopted) return adopted.error();
            pins = std::move(*adopted);
            return Done{};
        };
        if (Status done = base->install(*snapshot, last, digest, adopt); !done) return done;
        *into = loaded(*base, options, files.get());
        return Done{};
    };
}

void KvLayers::end_install(bool installed) {
    const auto loaded = std::exchange(installed_, nullptr);
    CHECK(loaded, "an installation was begun");
    if (!installed) return;
    retired_.push_back(std::make_shared<KvTable>(std::exchange(table_, KvTable())));
    retired_.push_back(std::exchange(frozen_, nullptr));
    const bool lacked_space = parts_.history.cut() == HistoryCut::disk;
    parts_.deletion.reset();  // Damage has interrupted it.
    retired_.push_back(std::make_shared<KvParts>(std::move(parts_)));
    replay_bytes_ = 0;
    scanner_.state_replaced();
    execution_.reset();  // of a batch in which damage was found
    fetched_.reset();
    fetched_scan_.reset();
    lookups_.base_replaced();
    take(std::move(*loaded));
    if (lacked_space) parts_.history.keep_disk_cut(parts_.progress.clock);
}

std::optional<KvFound> KvLayers::find(std::string_view key) {
    const ValueRef* large = values_.index().find(key);
    if (!large) return find_small(key, *work_);
    if (fetched_ && fetched_->first == *large)
        return KvFound{fetched_->second.view(), large->revision, large->expires_at, 0,
                       large->origin};
    return KvFound{{}, large->revision, large->expires_at, large->size, large->origin};
}

// An item has neither the expiry time nor the reference to a large value.
std::optional<KvFound> KvLayers::find_scanned(const Item& item) {
    const std::string_view key = item.key.view();
    if (parts_.expiries.may_expire(key) || (item.value.empty() && values_.index().find(key)))
        return find(key);
    return KvFound{.value = item.value.view(),
                   .revision = item.revision,
                   .expires_at = {},
                   .origin = item.origin};
}

bool KvLayers::fetch(std::string_view key) {
    const ValueRef* large = values_.index().find(key);
    if (!large || (fetched_ && fetched_->first == *large)) return true;
    fetched_.emplace(*large, values_.read(*large));
    values_.await();
    return !values_.awaited();
}

std::optional<ScanAnswer> KvLayers::scan_in_layers(const ScanQuery& query, bool in_parts,
                                                   Work& work) {
    std::optional<ScanAnswer> answer = scanner_.scan(table_, frozen_table(), query, in_parts, work);
    if (answer && query.with_version)
        for (Item& item : answer->items) item.lease = parts_.leases.of(item.key.view());
    return answer;
}

// A transaction repeats the query once the large values have been fetched.
std::optional<ScanAnswer> KvLayers::read(const ScanQuery& query, Work& work) {
    if (query.keys_only) return scan_in_layers(query, /*in_parts=*/true, work);
    if (!fetched_scan_) fetched_scan_ = scan_in_layers(query, /*in_parts=*/true, work);
    values_.await();
    return values_.awaited() ? std::nullopt : std::exchange(fetched_scan_, std::nullopt);
}

// The layers are in the order of find_small().
void KvLayers::expect_reads(std::span<const std::string_view> keys) {
    for (ExpectedKeys group; group.take_from(keys);) {
        values_.index().expect(group);
        table_.expect(group);
        if (frozen_) frozen_->table.expect(group);
        records_.expect(group);
        flushed_tables_.expect(group);
    }
}

std::optional<KvFound> KvLayers::find_small(std::string_view key, Work& work) {
    if (const auto record = table_.record_of(key)) return found_at(*record);
    if (frozen_)
        if (const auto record = frozen_->table.record_of(key)) return found_at(*record);
    if (const std::optional<KvFound> cached = records_.find(key)) return cached;
    if (const auto record = flushed_tables_.find(key)) return found_at(*record);
    const std::optional<KvFound> found = lookups_.find(key, work);
    if (!found) return found;
    records_.add(key, *found);
    fit_flushed_tables();
    return found;
}

bool KvLayers::set(std::string_view key, std::string_view value, std::uint32_t crc,
                   std::uint64_t revision, WallTime expires_at, KeyOrigin origin) {
    if (values_.takes(key, value)) {
        records_.erase(key);
        if (values_.set(key, value, crc, revision, expires_at, origin)) return false;
        value = {};  // the table only gives the key its place in the order
    } else {
        values_.erase(key);
    }
    scanner_.key_set(key);
    const bool new_to_table = table_.set(key, value, revision, expires_at, origin);
    if (new_to_table) counter_.key_set(key);
    records_.update(key, {value, revision, expires_at, 0, origin});
    return new_to_table;
}

ChangePlaces KvLayers::places_of(std::string_view key, std::string_view value, std::uint32_t crc) {
    ChangePlaces places;
    if (const ValueRef* large = values_.index().find(key))
        places.before = {*large, values_.index().files().at(large->place.file).pin};
    if (values_.in_log(value))
        places.value = {values_.reference_to(value, crc), values_.file_of_batch(),
                        values_.share(value)};
    places.vacates_file = places.before.pin && parts_.deletion &&
                          parts_.deletion->vacates(places.before.ref.place.file, values_.index());
    return places;
}

void KvLayers::erase(std::string_view key, std::optional<std::string_view> range_start) {
    scanner_.key_erased(key);
    if (parts_.deletion)
        values_.erase_in_bulk(key);
    else
        values_.erase(key);
    if (range_start)
        table_.erase_through(*range_start, key);
    else
        table_.erase(key);
    counter_.key_erased(key);
    records_.erase(key);
}

std::unique_ptr<KvState> open_state_over(std::shared_ptr<KvBase> base,
                                         const KvLayersOptions& options,
                                         std::shared_ptr<ValueFiles> files) {
    return std::make_unique<KvLayers>(std::move(base), options, std::move(files));
}

}  // namespace raftbus
