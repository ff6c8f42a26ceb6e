// SPDX-License-Identifier: MPL-2.0
#include "storage/kv/rocksdb/state_loader.hpp"

#include <rocksdb/db.h>
#include <rocksdb/sst_file_writer.h>
#include <rocksdb/version.h>

#include <filesystem>
#include <optional>

#include "storage/commands/numbers.hpp"
#include "storage/kv/metadata/parts.hpp"
#include "storage/kv/records.hpp"
#include "storage/kv/rocksdb/failures.hpp"
#include "storage/kv/rocksdb/file_format.hpp"
#include "storage/kv/rocksdb/state_files.hpp"
#include "storage/kv/table.hpp"

namespace raftbus {
namespace {

// A loaded file is as large as the files that RocksDB's compactions write.
constexpr std::uint64_t kLoadedFileBytes = 64 << 20;
constexpr std::uint64_t kBytesPerSpaceCheck = 2 << 20;

// RocksDB may end the process after a write that has found the disk full.
void require_space(const std::string& directory, std::uint64_t bytes) {
    std::error_code unknown;
    const auto space = std::filesystem::space(directory, unknown);
    if (!unknown && space.available < bytes + 2 * kBytesPerSpaceCheck)
        throw DiskFailed("not enough disk space for " + directory);
}

}  // namespace

// Writes ascending records into files, and adds each finished file to the database.
class StateLoader::SortedFiles {
public:
    SortedFiles(rocksdb::DB& db, std::string directory, char name,
                std::uint64_t file_bytes = kLoadedFileBytes)
        : db_(db),
          directory_(std::move(directory)),
          path_(directory_ + "/loading-" + name),
          file_bytes_(file_bytes) {}

    void put(std::string_view name, std::string_view content) {
        unchecked_bytes_ += name.size() + content.size();
        if (!writer_ || unchecked_bytes_ >= kBytesPerSpaceCheck)
            require_space(directory_, std::exchange(unchecked_bytes_, 0));
        if (!writer_) {
            writer_.emplace(rocksdb::EnvOptions(), db_.GetOptions(), nullptr,
                            /*invalidate_page_cache=*/false);
            require(directory_, writer_->Open(path_));
        }
        require(directory_, writer_->Put(slice(name), slice(content)));
        if (writer_->FileSize() >= file_bytes_) end_file();
    }

    void end_file() {
        if (!writer_) return;
        require(directory_, writer_->Finish());
        writer_.reset();
        rocksdb::IngestExternalFileOptions ingest;
        ingest.move_files = true;
#if ROCKSDB_MAJOR < 8
        ingest.write_global_seqno = false;
#endif
        require(directory_, db_.IngestExternalFile({path_}, ingest));
    }

private:
    rocksdb::DB& db_;
    const std::string directory_, path_;
    const std::uint64_t file_bytes_;
    std::optional<rocksdb::SstFileWriter> writer_;  // It exists while a file is unfinished.
    std::uint64_t unchecked_bytes_ = 0;
};

// Gives each segment of the history a file of its own. A new state has none to read or remove.
class StateLoader::Segments final : public SegmentStore {
public:
    Segments(rocksdb::DB& db, const std::string& directory)
        : files_(db, directory, kv::kSegmentPrefix, /*file_bytes=*/UINT64_MAX) {}

    std::optional<std::string> read_block(std::uint64_t, std::uint64_t) override { return {}; }
    bool has_space_for_history(std::uint64_t, std::uint64_t) override { return true; }
    bool remove_segments(std::uint64_t, std::uint64_t) override { return true; }
    bool write_segment(std::uint64_t segment, std::span<const std::string_view> blocks) override {
        for (std::size_t block = 0; block < blocks.size(); ++block)
            files_.put(kv::name_of_block(segment, block), blocks[block]);
        files_.end_file();
        return true;
    }

private:
    SortedFiles files_;
};

StateLoader::StateLoader(std::string directory) : directory_(std::move(directory)) {
    if (const Status ready = state_directory::prepare(directory_); !ready)
        throw DiskFailed(ready.error().message);
    require_space(directory_, 0);
    rocksdb::Options options;
    file_format::pin(options, file_format::state_tables());
    options.create_if_missing = true;
    options.level_compaction_dynamic_level_bytes = true;
    options.disable_auto_compactions = true;
    options.max_open_files = 32;
    options.write_buffer_size = 64 << 10;  // It is never filled.
    options.manifest_preallocation_size = 64 << 10;
    options.info_log = make_state_log(directory_);
    require(directory_, file_format::open(options, directory_, db_));
    keys_ = std::make_unique<SortedFiles>(*db_, directory_, kv::kUserPrefix);
    leased_keys_ = std::make_unique<SortedFiles>(*db_, directory_, Leases::kKeySpace);
}

StateLoader::~StateLoader() = default;

void StateLoader::add(std::string_view key, const KvFound& record) {
    sample_.add(key);
    name_.assign(1, kv::kUserPrefix).append(key);
    content_.clear();
    kv::append_record(content_, record);
    keys_->put(name_, content_);
    if (record.lease == 0) return;
    name_.front() = Leases::kKeySpace;
    content_.clear();
    append_varint(content_, record.lease);
    leased_keys_->put(name_, content_);
}

void StateLoader::add_last_change(const ChangeRecord& change) {
    if (!history_.enabled()) history_.limit({.bytes = UINT64_MAX}, LogIndex(change.revision - 1));
    history_.add(change);
    write_history(history_.begin_write());
}

void StateLoader::write_history(const std::shared_ptr<HistoryWrite>& write) {
    if (!write) return;
    Segments segments(*db_, directory_);
    write->run(segments);
    history_.end_write(*write);
}

void StateLoader::finish(InitialParts initial) {
    KvParts parts;
    parts.progress = std::move(initial.progress);
    parts.settings = std::move(initial.settings);
    parts.floor = initial.floor;
    parts.keyring = std::move(initial.keyring);
    parts.quotas = std::move(initial.quotas);
    parts.leases = std::move(initial.leases);
    keys_->end_file();
    leased_keys_->end_file();
    KvTable notes;
    parts.read_configuration();
    parts.last_change.take_over(parts.progress.applied.index, initial.applied_changes_keys);
    parts.note_whole(notes);
    history_.freeze(notes, parts.progress.applied.index);
    write_history(history_.begin_flush());
    parts.leases.freeze()(notes);
    sample_.note_changes(notes, parts.progress.applied.index);
    if (parts.keyring.changed())
        notes.note(std::string(1, auth::Keyring::kSpace), parts.keyring.encode());
    SortedFiles rest(*db_, directory_, kv::kProgressKey.front());
    rest.put(kv::kConfigurationKey, kv::encode_configuration(parts.progress.configuration));
    rest.put(kv::kProgressKey, kv::encode(parts.progress));
    notes.each_note([&](std::string_view name, std::optional<std::string_view> content) {
        if (content) rest.put(name, *content);
    });
    rest.end_file();
    require(directory_, db_->Close());
}

}  // namespace raftbus
