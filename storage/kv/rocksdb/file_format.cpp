// SPDX-License-Identifier: MPL-2.0
#include "storage/kv/rocksdb/file_format.hpp"

#include <rocksdb/convenience.h>
#include <rocksdb/filter_policy.h>
#include <rocksdb/version.h>

#include <algorithm>
#include <array>
#include <filesystem>
#include <fstream>

#include "storage/kv/records.hpp"

namespace raftbus::file_format {
namespace {

constexpr int kLinkedVersion = ROCKSDB_MAJOR * 100 + ROCKSDB_MINOR;
constexpr std::uint32_t kTableVersionWritten = 5;
constexpr std::uint32_t kTableVersionMax = kLinkedVersion >= 1004  ? 7
                                           : kLinkedVersion >= 806 ? 6
                                                                   : 5;

// A table's footer has a checksum type (1 byte), 40 bytes that depend on the version, the version
// (4 bytes) and a magic number (8 bytes). From version 6 on, the 40 bytes start with a marker.
constexpr std::size_t kFooterBytes = 53, kMarkerOffset = 1, kVersionOffset = 41;
constexpr std::string_view kTableMagic = "\xf7\xcf\xf4\x85\xb7\x41\xe2\x88";
constexpr std::string_view kFooterMarker("\x3e\x00\x7a\x00", 4);

// Returns the version of a table of version 6 or later, and 0 for any other file. The footer of
// version 5 has no checksum, so only the marker tells a newer version from a flipped bit.
std::uint32_t marked_version(const std::filesystem::path& table) {
    std::array<char, kFooterBytes> bytes{};
    std::ifstream file(table, std::ios::binary);
    file.seekg(-static_cast<std::streamoff>(bytes.size()), std::ios::end);
    if (!file.read(bytes.data(), bytes.size())) return 0;
    const std::string_view footer(bytes.data(), bytes.size());
    if (!footer.ends_with(kTableMagic) || !footer.substr(kMarkerOffset).starts_with(kFooterMarker))
        return 0;
    std::uint32_t version = 0;
    for (std::size_t i = 0; i < sizeof version; ++i)
        version |= std::uint32_t{static_cast<std::uint8_t>(footer[kVersionOffset + i])} << (8 * i);
    return version;
}

std::string too_new(const std::string& directory, const std::string& evidence) {
    return "the state in " + directory + " has a newer format than this program's RocksDB " +
           rocksdb::GetRocksVersionAsString() + " can read: " + evidence +
           "; use the build of raftbus that wrote the state, or one with a newer RocksDB";
}

rocksdb::CompressionType block_compression() {
    const std::vector<rocksdb::CompressionType> built_in = rocksdb::GetSupportedCompressions();
    const bool lz4 = std::ranges::contains(built_in, rocksdb::kLZ4Compression);
    return lz4 ? rocksdb::kLZ4Compression : rocksdb::kNoCompression;
}

}  // namespace

// Indexes and filters are partitioned, so that a miss reads a few kilobytes instead of a whole
// filter.
rocksdb::BlockBasedTableOptions state_tables() {
    constexpr int kFilterBitsPerKey = 10;  // 1 % false positives
    rocksdb::BlockBasedTableOptions table;
    table.filter_policy.reset(rocksdb::NewBloomFilterPolicy(kFilterBitsPerKey));
    table.index_type = rocksdb::BlockBasedTableOptions::kTwoLevelIndexSearch;
    table.partition_filters = true;
    table.index_block_restart_interval = 4;  // The keys in between omit their common prefix.
    return table;
}

// Each look-up asks the filters of all such tables, and a whole filter needs a third of the time.
rocksdb::BlockBasedTableOptions flushed_tables() {
    rocksdb::BlockBasedTableOptions table = state_tables();
    table.partition_filters = false;
    table.no_block_cache = true;  // These options only write.
    return table;
}

// The write-ahead log stays empty and the OPTIONS files are never read, so neither needs a setting.
void pin(rocksdb::Options& options, rocksdb::BlockBasedTableOptions table) {
    table.format_version = kTableVersionWritten;
    table.checksum = rocksdb::kXXH3;
    table.optimize_filters_for_memory = false;
    options.table_factory.reset(rocksdb::NewBlockBasedTableFactory(table));
    options.compression = block_compression();
    options.write_dbid_to_manifest = false;
}

rocksdb::CompactionOptions compaction_options() {
    rocksdb::CompactionOptions options;
    // This value selects the database's compression. RocksDB 7.8 would use Snappy.
    options.compression = rocksdb::kDisableCompressionOption;
    return options;
}

#if ROCKSDB_MAJOR >= 10

rocksdb::Status open(const rocksdb::Options& options, const std::string& directory,
                     std::unique_ptr<rocksdb::DB>& db) {
    return rocksdb::DB::Open(options, directory, &db);
}

rocksdb::Status open_read_only(const rocksdb::Options& options, const std::string& directory,
                               std::unique_ptr<rocksdb::DB>& db) {
    return rocksdb::DB::OpenForReadOnly(options, directory, &db);
}

#else

rocksdb::Status open(const rocksdb::Options& options, const std::string& directory,
                     std::unique_ptr<rocksdb::DB>& db) {
    rocksdb::DB* opened = nullptr;
    rocksdb::Status status = rocksdb::DB::Open(options, directory, &opened);
    db.reset(opened);
    return status;
}

rocksdb::Status open_read_only(const rocksdb::Options& options, const std::string& directory,
                               std::unique_ptr<rocksdb::DB>& db) {
    rocksdb::DB* opened = nullptr;
    rocksdb::Status status = rocksdb::DB::OpenForReadOnly(options, directory, &opened);
    db.reset(opened);
    return status;
}

#endif

std::optional<std::string> newer_tables(const std::string& directory) {
    std::error_code ignored;  // Opening the database reports a directory that cannot be read.
    for (const auto& entry : std::filesystem::directory_iterator(directory, ignored)) {
        if (entry.path().extension() != ".sst") continue;
        if (const std::uint32_t version = marked_version(entry.path()); version > kTableVersionMax)
            return too_new(directory, entry.path().filename().string() +
                                          " has table format version " + std::to_string(version) +
                                          ", and the newest known version is " +
                                          std::to_string(kTableVersionMax));
    }
    return std::nullopt;
}

// RocksDB verifies a record's checksum before it decodes the record, so an unknown field is not the
// result of damage.
std::optional<std::string> newer_manifest(const std::string& directory,
                                          const rocksdb::Status& opened) {
    const std::string cause = opened.ToString();
    for (const char* unknown : {"VersionEdit: unknown tag", "custom field not supported"})
        if (cause.contains(unknown))
            return too_new(directory, "its MANIFEST has a record of an unknown type");
    return std::nullopt;
}

std::optional<std::string> newer_records(const std::string& directory, std::string_view progress) {
    if (progress.empty() || progress[0] <= kv::kProgressVersion) return std::nullopt;
    return "the state in " + directory + " has format version " +
           std::to_string(static_cast<int>(progress[0])) + ", this program reads versions 1 to " +
           std::to_string(static_cast<int>(kv::kProgressVersion)) +
           ": it was written by a newer release, so run that one";
}

}  // namespace raftbus::file_format
