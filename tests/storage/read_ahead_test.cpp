// SPDX-License-Identifier: MPL-2.0
// Which reads of a table file cause a prefetch, and how much is prefetched.
#include "storage/kv/rocksdb/read_ahead.hpp"

#include <gtest/gtest.h>

#include <vector>

namespace raftbus {
namespace read_ahead_test {

constexpr std::uint64_t kBlock = 4'096;

class ReadAheadTest : public ::testing::Test {
protected:
    void read(std::uint64_t block) {
        if (const auto next = file.on_read({block * kBlock, (block + 1) * kBlock}))
            prefetched.push_back(*next);
    }
    void scan(std::uint64_t first, std::uint64_t blocks) {
        for (std::uint64_t i = 0; i < blocks; ++i) read(first + i);
    }

    ReadAhead file;
    std::vector<ReadAhead::Range> prefetched;
};

TEST_F(ReadAheadTest, LookUpsAndShortScansPrefetchNothing) {
    for (std::uint64_t i = 1; i < 1'000; ++i) read(100 + i * 7'919 % 10'000);
    for (std::uint64_t i = 1; i < 100; ++i) scan(i * 1'000, 6);
    EXPECT_TRUE(prefetched.empty());
}

TEST_F(ReadAheadTest, ALongScanPrefetchesEachByteOnceAndWithinTheBound) {
    for (std::uint64_t block = 5'000; block < 7'000; ++block) {
        read(block);
        if (block < 5'010) continue;
        ASSERT_FALSE(prefetched.empty());
        const std::uint64_t position = (block + 1) * kBlock;
        ASSERT_GT(prefetched.back().end, position);
        ASSERT_LE(prefetched.back().end - position,
                  std::min(ReadAhead::kBytesMax, position - 5'000 * kBlock));
    }
    for (std::size_t i = 1; i < prefetched.size(); ++i)
        EXPECT_EQ(prefetched[i].begin, prefetched[i - 1].end);
    EXPECT_LT(prefetched.size(), 50U);
}

TEST_F(ReadAheadTest, TheRunSurvivesLookUpsCachedBlocksAndNewIterators) {
    scan(1'000, 200);
    read(9'000);     // Another client reads a key.
    scan(1'198, 2);  // The next turn reads the last blocks again.
    prefetched.clear();
    scan(1'204, 70);  // Four blocks were in the cache.
    ASSERT_FALSE(prefetched.empty());
    for (const auto& range : prefetched)
        EXPECT_GE(range.end - range.begin, ReadAhead::kBytesMax / 2);
}

TEST_F(ReadAheadTest, AScanElsewhereBeginsWithAShortReadAhead) {
    scan(1'000, 500);
    prefetched.clear();
    scan(100, 9);
    ASSERT_EQ(prefetched.size(), 1U);
    EXPECT_EQ(prefetched[0].begin, 109 * kBlock);
    EXPECT_EQ(prefetched[0].end, 117 * kBlock);
}

}  // namespace read_ahead_test
}  // namespace raftbus
