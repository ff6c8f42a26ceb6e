// SPDX-License-Identifier: MPL-2.0
// A COUNT that takes many turns: its result beside writes, and its use of the block cache.
#include <gtest/gtest.h>

#include "storage/kv/past_reads.hpp"
#include "tests/storage/kv_subject.hpp"
#include "tests/testing/old_versions.hpp"

namespace raftbus {
namespace long_count_test {

constexpr std::uint64_t kKeys = 12'000, kValueBytes = 200;

class LongCountTest : public ::testing::Test {
protected:
    LongCountTest() {
        state.speak(kKnowsLeases);
        const std::string value(kValueBytes, 'v');
        std::vector<Command> commands;
        for (std::uint64_t i = 0; i < kKeys; ++i) keys.push_back(std::to_string(100'000 + i));
        for (const std::string& key : keys) commands.push_back(testing::set(key, value));
        state.apply(commands);
        state.restart();
        query.scan.keys_only = true;
        query.counted = 0;
    }

    // Returns the result, or nullopt if the COUNT needs another turn.
    std::optional<std::uint64_t> turn() {
        Work work(20'000);
        SharedSearch search;
        const std::optional<Answer> answer = read_range(*state, query, search, work);
        EXPECT_LT(work.spent(), 21'000U);
        if (!answer) return std::nullopt;
        return std::get<CountAnswer>(*answer).count;
    }

    testing::Subject state{testing::Kind::rocksdb_three_layers};
    std::vector<std::string> keys;
    RangeQuery query{KeyInterval().query()};
};

TEST_F(LongCountTest, CountsOneRevisionWhileKeysAheadChange) {
    const LogIndex applied = state->applied().index;
    state->history().pin({}, applied, Moment(std::chrono::hours(1)));
    std::uint64_t turns = 0;
    std::optional<std::uint64_t> count;
    while (!(count = turn())) {
        const std::string& deleted = keys.at(kKeys - 100 * ++turns);
        const std::string added = deleted + " added";
        state.apply(
            {testing::erase(deleted), testing::erase(keys[turns]), testing::set(added, "")});
    }
    EXPECT_EQ(count, kKeys);
    EXPECT_GT(turns, 3U);
}

TEST_F(LongCountTest, PutsOnlyItsFirstBlocksIntoTheCache) {
    while (!turn()) {
    }
    const StateMemory& memory = dynamic_cast<KvRocksdb&>(*state).memory();
    EXPECT_LT(memory.cache_bytes(), kKeys * kValueBytes / 3);
    ScanQuery page = KeyInterval().query();
    page.limit = kKeys;
    state->scan(page);
    EXPECT_GT(memory.cache_bytes(), kKeys * kValueBytes) << "a SCAN still fills the cache";
}

}  // namespace long_count_test
}  // namespace raftbus
