// SPDX-License-Identifier: MPL-2.0
#include "storage/kv/rocksdb/room_merge.hpp"

#include <rocksdb/experimental.h>
#include <rocksdb/file_system.h>
#include <rocksdb/sst_file_manager.h>
#include <rocksdb/utilities/table_properties_collectors.h>

#include <atomic>
#include <filesystem>

#include "storage/kv/rocksdb/file_format.hpp"
#include "storage/kv/rocksdb/merged_files.hpp"

namespace raftbus {
namespace {

constexpr std::uint64_t kShortOfRoom = 256 << 20;
constexpr int kAttempts = 3;
constexpr std::uint64_t kSmallFileBytes = 64 << 10;
constexpr std::size_t kSmallFilesMax = 12;  // above the number at which RocksDB merges by itself
// A flush or a backup waits for a merge of this many bytes. A backup waits for the larger amount if
// many keys are deleted.
constexpr std::uint64_t kCheapMergeBytes = 64 << 20, kAffordableMergeBytes = 1 << 30;

}  // namespace

bool is_cheap_to_merge(rocksdb::DB& db) {
    const MergedFiles files(db);
    std::error_code unknown;  // counts as room
    const bool has_room =
        std::filesystem::space(db.GetName(), unknown).available >= kShortOfRoom + files.bytes;
    const std::uint64_t bytes_max = files.many_deleted() ? kAffordableMergeBytes : kCheapMergeBytes;
    return has_room && files.count > 1 && files.bytes <= bytes_max;
}

rocksdb::Status merge_keys(rocksdb::DB& db) {
    rocksdb::CompactRangeOptions all;
    all.bottommost_level_compaction = rocksdb::BottommostLevelCompaction::kForceOptimized;
    return db.CompactRange(all, &MergedFiles::kFirstKey, nullptr);
}

// The disk as the manager sees it.
class RoomMerge::Room final : public rocksdb::FileSystemWrapper {
public:
    using FileSystemWrapper::FileSystemWrapper;
    const char* Name() const override { return "raftbus-room"; }

    rocksdb::IOStatus GetFreeSpace(const std::string& path, const rocksdb::IOOptions& options,
                                   std::uint64_t* bytes, rocksdb::IODebugContext* debug) override {
        if (!found) return FileSystemWrapper::GetFreeSpace(path, options, bytes, debug);
        *bytes = UINT64_MAX;
        return rocksdb::IOStatus::OK();
    }

    std::atomic<bool> found = false;  // for the merge that is under way
};

RoomMerge::RoomMerge(rocksdb::Env& env)
    : room_(std::make_shared<Room>(env.GetFileSystem())),
      manager_(rocksdb::NewSstFileManager(&env, room_)) {}

void RoomMerge::configure(rocksdb::Options& options) const {
    constexpr double kTombstoneRatio = 0.5;
    options.sst_file_manager = manager_;
    options.table_properties_collector_factories.push_back(
        rocksdb::NewCompactOnDeletionCollectorFactory(0, 0, kTombstoneRatio));
}

void RoomMerge::run_if_due(rocksdb::DB& db, const FindRoom& find_room) const {
    const MergedFiles files(db);
    std::error_code unknown;  // counts as room
    if (std::filesystem::space(db.GetName(), unknown).available < kShortOfRoom) {
        if (files.many_deleted()) merge_all(db, files.live_bytes(), find_room);
    } else if (files.many_deleted()) {
        rocksdb::experimental::SuggestCompactRange(&db, &MergedFiles::kFirstKey, nullptr)
            .PermitUncheckedError();
    }
    if (files.in_level_0 >= kSmallFilesMax) merge_newest(db, find_room);
}

// Each flush adds a file to level 0, also while the disk has no room for a merge with the large
// files beneath, or while such a merge runs. The newest files are then merged with each other,
// because a read may have to ask each of them. RocksDB 7.8 never does that with ingested files.
void RoomMerge::merge_newest(rocksdb::DB& db, const FindRoom& find_room) const {
    rocksdb::ColumnFamilyMetaData family;
    db.GetColumnFamilyMetaData(&family);
    std::vector<std::string> names;
    std::uint64_t bytes = 0;
    for (const rocksdb::SstFileMetaData& file : family.levels.front().files) {  // the newest first
        const bool much_larger = !names.empty() && file.size > bytes + kSmallFileBytes;
        if (file.being_compacted || much_larger || bytes + file.size > kCheapMergeBytes) break;
        names.push_back(file.name);
        bytes += file.size;
    }
    if (names.size() < kSmallFilesMax || !find_room(bytes)) return;
    room_->found = true;
    db.CompactFiles(file_format::compaction_options(), names, /*output_level=*/0)
        .PermitUncheckedError();
    room_->found = false;
}

void RoomMerge::merge_all(rocksdb::DB& db, std::uint64_t live_bytes,
                          const FindRoom& find_room) const {
    // The log may take back the room that was found, and no further flush need come.
    for (int attempt = 0; attempt < kAttempts; ++attempt) {
        // A merge that is under way may hold all the room, until it fails.
        db.PauseBackgroundWork().PermitUncheckedError();
        room_->found = find_room(live_bytes + live_bytes / 4);
        db.ContinueBackgroundWork().PermitUncheckedError();
        if (!room_->found) return;
        const rocksdb::Status merged = merge_keys(db);
        room_->found = false;
        if (!merged.IsNoSpace()) return;
    }
}

}  // namespace raftbus
