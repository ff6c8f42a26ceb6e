// SPDX-License-Identifier: MPL-2.0
// A scan that crosses from one table file to the next is complete, or fails.
#include <fcntl.h>
#include <gtest/gtest.h>
#include <rocksdb/db.h>
#include <unistd.h>

#include <fstream>

#include "storage/kv/rocksdb/file_format.hpp"
#include "storage/kv/rocksdb/rocksdb_state.hpp"
#include "tests/testing/commands.hpp"
#include "tests/testing/temp_directory.hpp"

namespace raftbus {
namespace table_files_test {

constexpr std::size_t kKeys = 1'000;

// The keys are in several files of one level, as in a large state.
class TableFiles : public ::testing::Test {
protected:
    void SetUp() override {
        for (int flush = 0; flush < 2; ++flush) {
            open();
            for (std::size_t i = 0; i < kKeys; ++i) {
                const std::string key = std::to_string(kKeys + i), value(200, 'v');
                state->apply(testing::batch_of(state->applied().index.next(), Term(1),
                                               {testing::set(key, value)}),
                             nullptr);
            }
            state->begin_flush()();
            state->end_flush();
            state.reset();
        }
        rocksdb::Options options;
        options.compression = rocksdb::kNoCompression;
        options.target_file_size_base = 40'000;
        std::unique_ptr<rocksdb::DB> db;
        ASSERT_TRUE(file_format::open(options, directory.path(), db).ok());
        ASSERT_TRUE(db->CompactRange({}, nullptr, nullptr).ok());
        db->GetLiveFilesMetaData(&files);
        ASSERT_GT(files.size(), 3U);
    }
    void open() { state = std::move(KvRocksdb::open(directory.path(), {}).value()); }
    std::string path_of(std::size_t file) const { return directory.path() + files[file].name; }

    testing::TempDirectory directory;
    std::vector<rocksdb::LiveFileMetaData> files;
    std::unique_ptr<KvState> state;
};

TEST_F(TableFiles, DamageInTheFirstBlockOfALaterFileIsReported) {
    std::fstream(path_of(2), std::ios::in | std::ios::out | std::ios::binary) << "damage";
    open();
    EXPECT_THROW(state->scan(KeyInterval().query()), StateDamaged);
}

TEST_F(TableFiles, AScanThatMustNotWaitFindsTheKeysOfAFileThatLeftThePageCache) {
    open();
    const int fd = ::open(path_of(2).c_str(), O_RDONLY | O_CLOEXEC);
    ASSERT_EQ(::posix_fadvise(fd, 0, 0, POSIX_FADV_DONTNEED), 0);
    ::close(fd);
    ScanStops stops;
    const KeyLookups::Pass pass(state->lookups(), KeyLookups::OnMiss::block, nullptr, &stops);
    EXPECT_EQ(state->scan(KeyInterval().query()).items.size(), kKeys);
}

}  // namespace table_files_test
}  // namespace raftbus
