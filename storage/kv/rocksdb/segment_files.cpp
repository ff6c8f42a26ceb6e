// SPDX-License-Identifier: MPL-2.0
#include "storage/kv/rocksdb/segment_files.hpp"

#include <rocksdb/convenience.h>

#include <algorithm>
#include <filesystem>

#include "storage/commands/numbers.hpp"
#include "storage/kv/records.hpp"
#include "storage/kv/rocksdb/failures.hpp"
#include "storage/kv/rocksdb/file_format.hpp"
#include "storage/kv/rocksdb/state_files.hpp"

namespace raftbus::segment_files {
namespace {

class CopiedSegments final : public SegmentSource {
public:
    CopiedSegments(std::shared_ptr<rocksdb::Env> env, rocksdb::Options options,
                   std::string directory)
        : env_(std::move(env)), options_(std::move(options)), directory_(std::move(directory)) {}

    std::optional<std::string> read_block(std::uint64_t segment, std::uint64_t block) override {
        if (!db_) require_read(directory_, file_format::open_read_only(options_, directory_, db_));
        return segment_files::read_block(*db_, directory_, segment, block);
    }

private:
    const std::shared_ptr<rocksdb::Env> env_;  // The options point to it.
    rocksdb::Options options_;
    const std::string directory_;
    std::unique_ptr<rocksdb::DB> db_;
};

}  // namespace

std::optional<std::string> read_block(rocksdb::DB& db, const std::string& directory,
                                      std::uint64_t segment, std::uint64_t block) {
    rocksdb::ReadOptions options;
    options.fill_cache = false;  // One watch could otherwise evict all current keys.
    std::string bytes;
    const rocksdb::Status status = db.Get(options, kv::name_of_block(segment, block), &bytes);
    if (status.IsNotFound()) return std::nullopt;
    require_read(directory, status);
    return bytes;
}

bool has_space(const std::string& directory, std::uint64_t bytes, std::uint64_t freed_soon) {
    constexpr std::uint64_t kFreeOneIn = 10, kFreeBytesMax = 1 << 30;
    std::error_code error;
    const std::filesystem::space_info space = std::filesystem::space(directory, error);
    const std::uint64_t margin = std::min(space.capacity / kFreeOneIn, kFreeBytesMax);
    return error || space.available >= bytes + margin - std::min(margin, freed_soon);
}

std::unique_ptr<SegmentSource> open_copy(std::shared_ptr<rocksdb::Env> env,
                                         rocksdb::Options options, std::string directory) {
    return std::make_unique<CopiedSegments>(std::move(env), std::move(options),
                                            std::move(directory));
}

rocksdb::Status put(rocksdb::SstFileWriter& writer, std::uint64_t segment,
                    std::span<const std::string_view> blocks) {
    rocksdb::Status status;
    for (std::size_t block = 0; block < blocks.size() && status.ok(); ++block)
        status = writer.Put(kv::name_of_block(segment, block), slice(blocks[block]));
    return status;
}

std::map<std::string, std::uint64_t> by_file_name(rocksdb::DB& db) {
    std::vector<rocksdb::LiveFileMetaData> files;
    db.GetLiveFilesMetaData(&files);
    std::map<std::string, std::uint64_t> segments;
    for (const rocksdb::LiveFileMetaData& file : files) {
        const std::string_view last = file.largestkey;
        if (last.size() > kBigEndianBytes && last.front() == kv::kSegmentPrefix)
            segments[std::filesystem::path(file.name).filename()] = big_endian_at(last.substr(1));
    }
    return segments;
}

bool exist(rocksdb::DB& db, std::uint64_t first, std::uint64_t last) {
    const std::string low = kv::name_of_block(first, 0), high = kv::name_of_block(last, UINT64_MAX);
    std::vector<rocksdb::LiveFileMetaData> files;
    db.GetLiveFilesMetaData(&files);
    return std::ranges::any_of(files, [&](const rocksdb::LiveFileMetaData& file) {
        return low <= file.smallestkey && file.largestkey <= high;
    });
}

rocksdb::Status remove(rocksdb::DB& db, std::uint64_t first, std::uint64_t last) {
    const std::string low = kv::name_of_block(first, 0), high = kv::name_of_block(last, UINT64_MAX);
    const rocksdb::Slice begin = low, end = high;
    return rocksdb::DeleteFilesInRange(&db, db.DefaultColumnFamily(), &begin, &end);
}

}  // namespace raftbus::segment_files
