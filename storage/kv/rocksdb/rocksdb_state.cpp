// SPDX-License-Identifier: MPL-2.0
// RocksDB's own log and memtable never hold data: each flush is one sorted file, which is ingested
// (storage/kv/records.hpp says what it holds).
#include "storage/kv/rocksdb/rocksdb_state.hpp"

#include <rocksdb/db.h>
#include <rocksdb/sst_file_reader.h>
#include <rocksdb/sst_file_writer.h>
#include <rocksdb/table.h>
#include <rocksdb/utilities/checkpoint.h>
#include <rocksdb/version.h>
#include <sys/stat.h>

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <utility>

#include "storage/disk/disk.hpp"
#include "storage/kv/history/history_damage.hpp"
#include "storage/kv/records.hpp"
#include "storage/kv/rocksdb/compressibility.hpp"
#include "storage/kv/rocksdb/cursor.hpp"
#include "storage/kv/rocksdb/erased_key_writer.hpp"
#include "storage/kv/rocksdb/failures.hpp"
#include "storage/kv/rocksdb/file_format.hpp"
#include "storage/kv/rocksdb/merged_files.hpp"
#include "storage/kv/rocksdb/room_merge.hpp"
#include "storage/kv/rocksdb/segment_files.hpp"
#include "storage/kv/rocksdb/snapshot_files.hpp"
#include "storage/kv/rocksdb/state_directory.hpp"
#include "storage/kv/rocksdb/state_files.hpp"
#include "storage/kv/rocksdb/table_file.hpp"

namespace raftbus {
namespace {

using kv::damaged;
using kv::kConfigurationKey;
using kv::kProgressKey;
using kv::kUserPrefix;
using state_directory::inaccessible;

constexpr std::uint64_t kRoomBesides = 1 << 20;  // for manifests and small logs
// How much of a new file may be in the page cache before it is sent to the disk. On file systems
// that write data before their own journal, the log's next sync has to wait for the rest.
constexpr std::uint64_t kDirtyBytes = 1 << 20;
constexpr std::string_view kTableSuffix = ".sst";
constexpr std::string_view kInstalledFile = "INSTALLED";  // in the directory until the next flush

static_assert(kUserPrefix < kConfigurationKey[0] && kConfigurationKey < kProgressKey &&
                  kProgressKey[0] < OutcomeNotes::kSpace &&
                  OutcomeNotes::kSpace < auth::Keyring::kSpace &&
                  auth::Keyring::kSpace < Sessions::kSpace && Sessions::kSpace < ValueRef::kSpace &&
                  ValueRef::kSpace < Expiries::kSpace,
              "a flush writes its parts in this order");

rocksdb::BlockBasedTableOptions table_options(const StateMemory& memory) {
    rocksdb::BlockBasedTableOptions table = file_format::state_tables();
    // Indexes and filters count towards the cache's size.
    table.block_cache = memory.cache();
    table.cache_index_and_filter_blocks = true;
    table.cache_index_and_filter_blocks_with_high_priority = true;
    // Only the few files of the latest flushes have such blocks.
    table.metadata_cache_options.unpartitioned_pinning = rocksdb::PinningTier::kAll;
    return table;
}

rocksdb::Options make_options(const KvRocksdbOptions& ours, const StateMemory& memory,
                              rocksdb::Env& env, const RoomMerge& merge) {
    rocksdb::Options options;
    options.env = &env;
    options.create_if_missing = true;
    file_format::pin(options, table_options(memory));
    options.statistics = memory.statistics();
    options.level_compaction_dynamic_level_bytes = true;
    options.max_open_files = ours.open_files_max;
    options.max_file_opening_threads = 1;  // RocksDB aborts if it cannot start the further ones.
    options.write_buffer_size = 64 << 10;  // never filled
    options.manifest_preallocation_size = kRoomBesides / 2;  // a start has no more
    options.max_manifest_file_size = kRoomBesides / 2;  // each flush adds to it, on a full disk too
#if ROCKSDB_MAJOR >= 11
    options.max_manifest_space_amp_pct = 0;  // RocksDB would otherwise raise that limit.
#endif
    // Merging many flushes at once rewrites large values less often.
    options.level0_file_num_compaction_trigger = 8;
    options.max_bytes_for_level_base = 512 << 20;
    // One of these jobs is reserved for memtables. RocksDB starts the second merge only when it is
    // behind.
    options.max_background_jobs = 3;
    options.bytes_per_sync = kDirtyBytes;
    options.strict_bytes_per_sync = true;  // RocksDB would otherwise only start the writeback.
    options.info_log_level = rocksdb::WARN_LEVEL;
    options.stats_dump_period_sec = 0;
    options.stats_persist_period_sec = 0;
    merge.configure(options);
    return options;
}

// In builds with its own assertions, like Debian's, RocksDB ends the process at the first write
// after one that found the disk full. So look for room first: for `bytes`, and what it writes
// besides. False if there is none, even with the reserve freed.
bool find_room(const std::string& directory, std::uint64_t bytes,
               const std::function<bool(bool)>& make_room, bool start = false) {
    const auto has_room = [&] {
        std::error_code error;
        const auto space = std::filesystem::space(directory, error);
        return error || space.available >= bytes + kRoomBesides;
    };
    return has_room() || (make_room(start) && has_room());
}

// A closer bound on the size of a flush than the table's memory, which is several times as large
// after a mass deletion. Takes a pass over the table.
std::uint64_t file_bytes_of(const KvTable& table) {
    constexpr std::uint64_t kRecordBytes = 24;
    std::uint64_t bytes = table.note_bytes() + table.range_tombstone_bytes();
    std::string_view last;
    for (const auto& [key, entry] : table.entries()) {
        const std::string_view name = key.view();
        bytes += stored_key_bytes(name, last);
        if (entry->record) bytes += kRecordBytes + entry->record->value().size();
        last = name;
    }
    return bytes;
}

class RocksdbBase final : public KvBase, public std::enable_shared_from_this<RocksdbBase> {
public:
    // Opens the database. The error names the directory, the cause and the next step.
    static Result<std::shared_ptr<RocksdbBase>> open(const std::string& directory,
                                                     const KvRocksdbOptions& ours,
                                                     const StateMemory& memory) {
        const std::shared_ptr<rocksdb::Env> env = rocksdb::NewCompositeEnv(
            make_state_files([directory, failed = ours.failed](auto& what) {
                if (failed) failed(inaccessible(directory, what));
            }));
        const RoomMerge merge(*env);
        rocksdb::Options options = make_options(ours, memory, *env, merge);
        options.info_log = make_state_log(directory);
        auto opened = open_database(directory, options, ours.make_room);
        if (!opened) return opened.error();
        const Result<KvProgress> progress = read_progress(**opened, directory);
        if (!progress) return progress.error();
        const Status known =
            check_cluster_version(directory, progress->configuration.body.view(), ours.versions);
        if (!known) return known.error();
        return std::shared_ptr<RocksdbBase>(new RocksdbBase(directory, env, merge, options,
                                                            ours.make_room, ours.hold_reserve,
                                                            std::move(*opened), *progress));
    }

    std::optional<KvFound> find(std::string_view key) override {
        return decoded(get(key, rocksdb::kReadAllTier), value_);
    }

    // RocksDB reports a file that is not open as success with an empty value. No record is empty.
    bool find_cached(std::string_view key, std::optional<KvFound>& found) override {
        // RocksDB 7.8 ignores the tier when it reads a partition of a table's index.
        const WithoutDiskWaits without_waits;
        const rocksdb::Status status = get(key, rocksdb::kBlockCacheTier);
        if (!status.IsNotFound() && (!status.ok() || value_.empty())) return false;
        found = decoded(status, value_);
        return true;
    }

    // MultiGet saves less than a tenth of the CPU time, and has no firm bound on its memory.
    MaybeRecord load(std::string_view key) override {
        const std::string name = std::string(1, kUserPrefix).append(key);
        rocksdb::PinnableSlice value;
        const rocksdb::Status status =
            db_->Get(rocksdb::ReadOptions(), db_->DefaultColumnFamily(), name, &value);
        return record_of(decoded(status, value));
    }

    // A dozen files may have to be asked.
    std::uint64_t find_cost() const override { return 4 * Work::kFind; }

    std::unique_ptr<KvCursor> cursor(const ScanQuery& query, std::uint64_t hidden_max) override {
        return std::make_unique<RocksdbCursor>(*db_, directory_, query, hidden_max,
                                               /*writable=*/!checkpoint_);
    }

    std::unique_ptr<KvCursor> cached_cursor(const ScanQuery& query,
                                            std::uint64_t hidden_max) override {
        return std::make_unique<RocksdbCursor>(*db_, directory_, query, hidden_max,
                                               /*writable=*/!checkpoint_,
                                               /*waits_for_disk=*/false);
    }

    std::uint64_t keys(std::uint64_t references) override {
        std::uint64_t keys = 0;
        db_->GetIntProperty(rocksdb::DB::Properties::kEstimateNumKeys, &keys);
        const std::uint64_t others = 1 + notes_ + references;  // 1 for the progress
        return keys > others ? keys - others : 0;
    }

    void each_note(char space, const UseNote& use) override {
        const std::string begin(1, space), end(1, static_cast<char>(space + 1));
        each_note_between(begin, end, [&](std::string_view name, std::string_view content) {
            use(name, content);
            notes_ +=
                space != ValueRef::kSpace && space != Leases::kSpace && space != Leases::kKeySpace;
            return true;
        });
    }

    void each_note_between(std::string_view first, std::string_view end,
                           const VisitNote& use) override {
        const rocksdb::Slice end_slice = slice(end);
        rocksdb::ReadOptions options = iterator_options();
        options.iterate_upper_bound = &end_slice;
        options.fill_cache = false;
        const std::unique_ptr<rocksdb::Iterator> at(db_->NewIterator(options));
        at->Seek(slice(first));
        while (at->Valid() && use(view(at->key()), view(at->value()))) at->Next();
        require_read(directory_, at->status());
    }

    bool write(const KvTable& table, const KvProgress& progress) override {
        if (!find_room(directory_,
                       table.bytes() + table.note_bytes() + table.range_tombstone_bytes(),
                       make_room_) &&
            !find_room(directory_, file_bytes_of(table), make_room_))
            return false;
        // An erased range has any number of keys, and a whole filter is built in memory.
        rocksdb::Options options = options_;
        if (table.erased_ranges().empty()) file_format::pin(options, file_format::flushed_tables());
        if (!add_file(options, [&](auto& writer) { return put_table(writer, table, progress); }))
            return false;
        merge_.run_if_due(*db_, room_finder());
        if (std::exchange(progress_, progress).applied == progress.applied) return true;
        std::error_code ignored;  // the mark only matters until the log was restarted
        if (std::exchange(installed_, false)) std::filesystem::remove(mark(directory_), ignored);
        return true;
    }

    // RocksDB's own write stalls do not apply to ingested files.
    BaseDemands demands() override {
        const MergedFiles files(*db_);
        return {files.index_bytes,
                std::cmp_greater_equal(files.in_level_0, options_.level0_slowdown_writes_trigger)};
    }

    std::optional<std::string> read_block(std::uint64_t segment, std::uint64_t block) override {
        return segment_files::read_block(*db_, directory_, segment, block);
    }
    bool has_space_for_history(std::uint64_t bytes, std::uint64_t freed_soon) override {
        return segment_files::has_space(directory_, bytes + kRoomBesides, freed_soon);
    }
    bool write_segment(std::uint64_t segment, std::span<const std::string_view> blocks) override {
        rocksdb::Options options = options_;
        if (!worth_compressing(blocks)) options.compression = rocksdb::kNoCompression;
        return add_file(options,
                        [&](auto& writer) { return segment_files::put(writer, segment, blocks); });
    }
    bool remove_segments(std::uint64_t first, std::uint64_t last) override {
        if (!segment_files::exist(*db_, first, last)) return true;
        return find_room(directory_, 0, make_room_) &&
               change_files([&] { return segment_files::remove(*db_, first, last); });
    }

    OpenCheckpoint checkpoint() override {
        // Several may exist at a time: one for peers, one for a backup, and one for each view.
        const auto copy = std::make_shared<OwnedDirectory>(
            directory_ + std::string(state_directory::kSnapshotSuffix) +
            std::to_string(++snapshots_made_));
        remove_directory(copy->path());
        rocksdb::Checkpoint* raw = nullptr;
        require(directory_, rocksdb::Checkpoint::Create(db_.get(), &raw));
        const std::unique_ptr<rocksdb::Checkpoint> links(raw);
        if (!find_room(directory_, 0, make_room_)) return {};
        const rocksdb::Status status = links->CreateCheckpoint(copy->path());
        ::chmod(copy->path().c_str(), 0750);  // An embedded node does not choose its umask.
        if (status.IsNoSpace()) return {};
        require(directory_, status);
        return [state = shared_from_this(), copy, applied = progress_.applied] {
            return state->open_checkpoint(copy, applied);
        };
    }

    std::shared_ptr<Snapshot> snapshot(std::shared_ptr<Attachments> attachments,
                                       const SnapshotOptions& options) override {
        CHECK(checkpoint_ && db_, "a snapshot is made of a checkpoint, and only once");
        const std::string& copy = checkpoint_->path();
        auto segments = segment_files::by_file_name(*db_);
        const bool drops_history = !options.with_history && !segments.empty();
        const bool merges = options.merged && is_cheap_to_merge(*db_);
        db_.reset();
        const rocksdb::Status status = trim_checkpoint(drops_history, merges);
        if (status.IsNoSpace()) return nullptr;
        require(directory_, status);
        if (attachments)
            attachments->read_history_from(segment_files::open_copy(env_, options_, copy));
        // Each file is verified before its first byte is sent.
        auto verify_file = [env = env_, options = options_, directory = directory_,
                            segments = std::move(segments)](const std::string& file) {
            const auto check = [&] { verify(options, directory, file); };
            const auto segment = segments.find(std::filesystem::path(file).filename());
            if (segment == segments.end()) return check();
            within_segment(segment->second, check);
        };
        return std::make_shared<DirectorySnapshot>(checkpoint_->release(), progress_.applied,
                                                   std::move(verify_file), std::move(attachments));
    }

    // Like the history, a sort leaves the reserve and a margin for the writes of clients.
    SortSpace sort_space() override {
        CHECK(checkpoint_, "a view is made of a checkpoint");
        const auto has_room = [copy = checkpoint_->path(),
                               hold = hold_reserve_](std::uint64_t bytes) {
            return hold() && segment_files::has_space(copy, bytes + kRoomBesides, 0);
        };
        return {checkpoint_->path(), has_room};
    }

    std::unique_ptr<IncomingSnapshot> receive() override {
        return std::make_unique<DirectoryIntake>(
            directory_ + std::string(state_directory::kIncomingSuffix),
            [directory = directory_, make_room = make_room_](std::uint64_t bytes) {
                return find_room(directory, bytes, make_room);
            });
    }

    Status install(IncomingSnapshot& snapshot, EntryId last, std::optional<std::uint64_t> digest,
                   const Adopt& adopt) override {
        auto& intake = static_cast<DirectoryIntake&>(snapshot);
        if (Status whole = intake.finish(); !whole) return whole;
        const Result<KvProgress> fits = check_incoming(intake.directory(), last, digest);
        if (!fits) return fits.error();
        if (fits->references || !intake.sizes().empty()) {
            auto db = open_database(intake.directory(), options_, make_room_);
            if (!db) return db.error();
            RocksdbBase incoming(intake.directory(), env_, merge_, options_, make_room_,
                                 hold_reserve_, std::move(*db), *fits);
            if (Status adopted = adopt(incoming, intake); !adopted) return adopted;
        }
        std::ofstream(mark(intake.directory())) << last.index.value << "\n";
        sync_directory(intake.directory());
        db_.reset();
        put_in_place(intake.directory());
        auto opened = open_database(directory_, options_, make_room_);
        if (!opened) throw DiskFailed(opened.error().message);
        db_ = std::move(*opened);
        progress_ = read_progress(*db_, directory_).value();
        installed_ = true;
        return Done{};
    }

    bool installed() const override { return installed_; }
    KvProgress progress() override { return progress_; }

private:
    RocksdbBase(std::string directory, std::shared_ptr<rocksdb::Env> env, RoomMerge merge,
                rocksdb::Options options, std::function<bool(bool)> make_room,
                std::function<bool()> hold_reserve, std::unique_ptr<rocksdb::DB> db,
                const KvProgress& progress)
        : directory_(std::move(directory)),
          env_(std::move(env)),
          merge_(std::move(merge)),
          options_(std::move(options)),
          make_room_(std::move(make_room)),
          hold_reserve_(std::move(hold_reserve)),
          db_(std::move(db)),
          progress_(progress),
          installed_(std::filesystem::exists(mark(directory_))) {}

    // Any thread may call it, because it uses only constant members.
    std::shared_ptr<KvBase> open_checkpoint(std::shared_ptr<OwnedDirectory> copy,
                                            EntryId applied) const {
        rocksdb::Options options = options_;
        options.max_open_files = file_format::kOpenFilesMin;
        options.disable_auto_compactions = true;
        options.sst_file_manager = nullptr;
        std::unique_ptr<rocksdb::DB> db;
        const rocksdb::Status opened = file_format::open_read_only(options, copy->path(), db);
        if (!opened.ok()) throw_damaged(directory_, opened.ToString());
        const Result<KvProgress> progress = read_progress(*db, copy->path());
        if (!progress) throw_damaged(directory_, progress.error().message);
        if (progress->applied != applied) throw_damaged(directory_, "its copy is of another entry");
        const std::shared_ptr<RocksdbBase> base(new RocksdbBase(directory_, env_, merge_, options,
                                                                make_room_, hold_reserve_,
                                                                std::move(db), *progress));
        base->checkpoint_ = std::move(copy);
        return base;
    }

    // The history of a checkpoint without segments begins at its last revision.
    rocksdb::Status trim_checkpoint(bool drops_history, bool merges) const {
        if (!drops_history && !merges) return rocksdb::Status::OK();
        if (!find_room(directory_, 0, make_room_)) return rocksdb::Status::NoSpace();
        std::unique_ptr<rocksdb::DB> db;
        rocksdb::Status status = file_format::open(options_, checkpoint_->path(), db);
        if (status.ok() && drops_history) status = segment_files::remove(*db, 0, UINT64_MAX);
        // A merge that fails changes nothing.
        if (status.ok() && merges) merge_keys(*db).PermitUncheckedError();
        return status;
    }

    RoomMerge::FindRoom room_finder() const {
        return [this](std::uint64_t bytes) { return find_room(directory_, bytes, make_room_); };
    }

    // Reads a user's key into value_.
    rocksdb::Status get(std::string_view key, rocksdb::ReadTier tier) {
        key_.assign(1, kUserPrefix).append(key);
        value_.Reset();
        value_.GetSelf()->clear();
        rocksdb::ReadOptions options;
        options.read_tier = tier;
        return db_->Get(options, db_->DefaultColumnFamily(), key_, &value_);
    }

    std::optional<KvFound> decoded(const rocksdb::Status& status,
                                   const rocksdb::Slice& value) const {
        if (status.IsNotFound()) return std::nullopt;
        require_read(directory_, status);
        const std::optional<KvFound> found = kv::decode_record(view(value));
        if (!found) throw_damaged(directory_, "a value without a revision");
        return found;
    }

    static std::string mark(const std::string& directory) {
        return directory + "/" + std::string(kInstalledFile);
    }

    // Needs room: RocksDB writes a little whenever it opens.
    static Result<std::unique_ptr<rocksdb::DB>> open_database(
        const std::string& directory, const rocksdb::Options& options,
        const std::function<bool(bool)>& make_room) {
        if (!find_room(directory, 0, make_room, true))
            return Error{inaccessible(directory, "no disk space")};
        if (const std::string missing = state_directory::missing_list(directory); !missing.empty())
            return Error{damaged(directory, missing)};
        if (const auto newer = file_format::newer_tables(directory))
            return Error{*newer, /*newer_format=*/true};
        std::unique_ptr<rocksdb::DB> db;
        // RocksDB looks for the file with access(), which ignores the capabilities of the process.
        // It would replace a state that it cannot see by an empty one.
        rocksdb::Options used = options;
        std::error_code ignored;
        if (std::filesystem::exists(directory + "/CURRENT", ignored))
            used.create_if_missing = false;
        const rocksdb::Status status = file_format::open(used, directory, db);
        if (const auto newer = file_format::newer_manifest(directory, status))
            return Error{*newer, /*newer_format=*/true};
        if (!status.ok()) return Error{explain(directory, status)};
        return db;
    }

    static Result<KvProgress> read_progress(rocksdb::DB& db, const std::string& directory) {
        std::string bytes;
        const rocksdb::Status status = db.Get(rocksdb::ReadOptions(), slice(kProgressKey), &bytes);
        if (!status.ok() && !status.IsNotFound()) return Error{explain(directory, status)};
        std::optional<KvProgress> found =
            status.IsNotFound() ? KvProgress{} : kv::decode_progress(bytes);
        if (const auto newer = file_format::newer_records(directory, bytes))
            return Error{*newer, /*newer_format=*/true};
        if (!found) return Error{damaged(directory, "its applied index cannot be read")};
        return with_configuration(db, directory, std::move(*found));
    }

    static Result<KvProgress> with_configuration(rocksdb::DB& db, const std::string& directory,
                                                 KvProgress progress) {
        std::string bytes;
        const rocksdb::Status status =
            db.Get(rocksdb::ReadOptions(), slice(kConfigurationKey), &bytes);
        if (status.IsNotFound()) return progress;
        if (!status.ok()) return Error{explain(directory, status)};
        auto configuration = kv::decode_configuration(bytes);
        if (!configuration) return Error{damaged(directory, "its configuration cannot be read")};
        progress.configuration = std::move(*configuration);
        return progress;
    }

    // Opens another node's state, and verifies the checksums of its blocks.
    Result<KvProgress> read_copy(const std::string& copy) {
        std::unique_ptr<rocksdb::DB> db;
        const rocksdb::Status opened = file_format::open_read_only(options_, copy, db);
        if (const auto newer = file_format::newer_manifest(copy, opened))
            return Error{*newer, /*newer_format=*/true};
        if (!opened.ok()) return Error{opened.ToString()};
        const rocksdb::Status whole = db->VerifyChecksum();
        Result<KvProgress> progress = read_progress(*db, copy);
        if (progress && !whole.ok()) return Error{whole.ToString()};
        return progress;
    }

    // Throws StateDamaged if the file does not hold what was written to it.
    static void verify(const rocksdb::Options& options, const std::string& directory,
                       const std::string& file) {
        if (!file.ends_with(kTableSuffix)) return;
        rocksdb::SstFileReader reader(options);
        rocksdb::Status status = reader.Open(file);
        if (status.ok()) status = reader.VerifyChecksum();
        require_read(directory, status);
    }

    // Reads all of it: a snapshot may have been damaged on the other node, or on its way here.
    Result<KvProgress> check_incoming(const std::string& incoming, EntryId last,
                                      std::optional<std::uint64_t> digest) {
        if (const auto newer = file_format::newer_tables(incoming))
            return Error{*newer, /*newer_format=*/true};
        const Result<KvProgress> progress = read_copy(incoming);
        if (!progress) return progress.error();
        if (progress->applied != last)
            return Error{"it does not end with the entry that was announced"};
        if (digest && *digest != progress->digest)
            return Error{"its digest differs from that of this node's state at the same entry"};
        return progress;
    }

    // A crash in between leaves the old state under another name: see prepare().
    void put_in_place(const std::string& incoming) {
        const std::string old = directory_ + std::string(state_directory::kOldSuffix);
        move_directory(directory_, old);
        move_directory(incoming, directory_);
        sync_directory(std::filesystem::path(directory_).parent_path().string());
        remove_directory(old);
    }

    // Runs something that changes the list of files. Returns false if the disk is full.
    bool change_files(const std::function<rocksdb::Status()>& change) {
        rocksdb::Status status = resume_ ? db_->Resume() : rocksdb::Status::OK();
        if (status.ok()) status = change();
        resume_ = !status.ok();  // RocksDB may have stopped because its manifest found no room
        if (status.IsNoSpace() || state_directory::too_many_open(status.ToString())) return false;
        require(directory_, status);
        return true;
    }

    // Writes one sorted file and ingests it. Returns false if the disk is full.
    bool add_file(const rocksdb::Options& options,
                  const std::function<rocksdb::Status(rocksdb::SstFileWriter&)>& put) {
        return change_files([&] {
            const std::string file = directory_ + "/" + std::string(state_directory::kFlushFile);
            rocksdb::EnvOptions files;
            files.bytes_per_sync = kDirtyBytes;
            files.strict_bytes_per_sync = true;
            rocksdb::SstFileWriter writer(files, options, nullptr,
                                          /*invalidate_page_cache=*/false);
            rocksdb::Status status = writer.Open(file);
            if (status.ok()) status = put(writer);
            if (status.ok()) status = writer.Finish();  // syncs the file
            rocksdb::IngestExternalFileOptions ingest;
            ingest.move_files = true;  // a hard link, synced, then the manifest, synced
#if ROCKSDB_MAJOR < 8
            ingest.write_global_seqno = false;  // the file is not modified
#endif
            if (status.ok()) status = db_->IngestExternalFile({file}, ingest);
            std::error_code ignored;
            if (!status.ok()) std::filesystem::remove(file, ignored);
            return status;
        });
    }

    rocksdb::Status put_table(rocksdb::SstFileWriter& writer, const KvTable& table,
                              const KvProgress& progress) const {
        rocksdb::Status status;
        ErasedKeyWriter erased(*db_, table.erased_ranges(), writer);
        std::string key, value;
        EntryPrefetcher prefetcher(table.entries());
        for (const auto& [user_key, entry] : table.entries()) {
            if (!status.ok()) return status;
            prefetcher.advance();
            const KvTable::Record* record = entry->record;
            key.assign(1, kUserPrefix).append(user_key.view());
            if (status = erased.write_before(key); !status.ok()) return status;
            value.clear();
            if (record)
                kv::append_record(value, {record->value(), record->revision, record->expires_at(),
                                          0, record->origin()});
            status = record ? writer.Put(key, value) : writer.Delete(key);
        }
        if (status.ok()) status = erased.write_before(kv::kUserEnd);
        if (const StoredConfiguration& stored = progress.configuration; status.ok() && stored.index)
            status = writer.Put(slice(kConfigurationKey), kv::encode_configuration(stored));
        if (status.ok()) status = writer.Put(slice(kProgressKey), kv::encode(progress));
        table.each_note([&](std::string_view name, std::optional<std::string_view> content) {
            if (status.ok())
                status =
                    content ? writer.Put(slice(name), slice(*content)) : writer.Delete(slice(name));
        });
        return status;
    }

    const std::string directory_;
    const std::shared_ptr<rocksdb::Env> env_;  // of options_
    const RoomMerge merge_;
    const rocksdb::Options options_;
    const std::function<bool(bool)> make_room_;
    const std::function<bool()> hold_reserve_;
    std::shared_ptr<OwnedDirectory> checkpoint_;  // It holds db_ if this base is a checkpoint.
    std::unique_ptr<rocksdb::DB> db_;
    KvProgress progress_;  // as last written or installed
    bool installed_;
    bool resume_ = false;               // before the next file is ingested
    std::string key_;                   // of find(), kept to reuse its memory
    rocksdb::PinnableSlice value_;      // find() returns a view of it
    std::uint64_t notes_ = 0;           // how many there were at the start
    std::uint64_t snapshots_made_ = 0;  // used only by the job's thread
};

}  // namespace

Result<std::unique_ptr<KvRocksdb>> KvRocksdb::open(const std::string& directory,
                                                   const KvRocksdbOptions& options) {
    std::string path = directory;
    while (path.size() > 1 && path.back() == '/') path.pop_back();
    if (Status ready = state_directory::prepare(path); !ready) return ready.error();
    auto memory = std::make_unique<StateMemory>(options.memory_bytes);
    auto base = RocksdbBase::open(path, options, *memory);
    if (!base) return base.error();
    try {
        std::shared_ptr<KvBase> used = std::move(*base);
        if (options.wrap_base) used = options.wrap_base(used);
        return std::unique_ptr<KvRocksdb>(new KvRocksdb(used, options, std::move(memory)));
    } catch (const DiskFailed& failed) {
        return Error{failed.what()};
    }
}

KvRocksdb::KvRocksdb(std::shared_ptr<KvBase> base, const KvRocksdbOptions& options,
                     std::unique_ptr<StateMemory> memory)
    : KvLayers(std::move(base), options.layers, options.values), memory_(std::move(memory)) {
    resize_cache();
}

bool KvRocksdb::apply_some(const Batch& batch, std::vector<CommandOutcome>* outcomes, Work& work) {
    const bool done = KvLayers::apply_some(batch, outcomes, work);
    resize_cache();
    return done;
}

bool KvRocksdb::end_flush() {
    const bool written = KvLayers::end_flush();
    resize_cache();
    return written;
}

void KvRocksdb::end_install(bool installed) {
    KvLayers::end_install(installed);
    resize_cache();
}

void KvRocksdb::resize_cache() {
    const KvParts& held = parts();
    const std::uint64_t runs = held.key_runs.memory_bytes();  // They count as cached records.
    memory_->resize({.leases = held.leases.memory_bytes(),
                     .sessions = held.sessions.memory_bytes(),
                     .expiries = held.expiries.memory_bytes(),
                     .history = held.history.memory_bytes(),
                     .outcome_notes = held.outcome_notes.bytes(),
                     .value_index = values().index().memory_bytes(),
                     .records = cached_record_bytes() + runs,
                     .records_capacity = record_cache().capacity() + runs,
                     .borrowed_by_values = values().borrowed_bytes(),
                     .changes = unflushed_bytes()});
}

Result<OpenedState> open_rocksdb_state(const std::string& directory,
                                       const KvRocksdbOptions& options) {
    auto state = KvRocksdb::open(directory, options);
    if (!state) return state.error();
    const StateMeters meters{&(*state)->memory(), &(*state)->record_cache().meter()};
    return OpenedState{std::move(*state), meters};
}

}  // namespace raftbus
