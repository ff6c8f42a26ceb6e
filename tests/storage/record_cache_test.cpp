// SPDX-License-Identifier: MPL-2.0
// The record cache: against a model, at its capacity, and inside a state.
#include "storage/kv/lookups/record_cache.hpp"

#include <gtest/gtest.h>

#include <map>

#include "base/random.hpp"
#include "tests/testing/replica.hpp"

namespace raftbus {
namespace record_cache_test {

TEST(RecordCache, ReturnsOnlyCurrentRecordsAndKeepsToItsCapacity) {
    Random random(1);
    RecordCache cache;
    std::map<std::string, std::pair<std::string, std::uint64_t>> current;
    for (std::uint64_t revision = 1; revision <= 20'000; ++revision) {
        if (revision % 1'000 == 1) cache.resize(random.below(20'000));
        const std::string key = std::to_string(random.below(200));
        const std::uint64_t action = random.below(4);
        if (action == 0) {
            const std::size_t size = random.below(50) == 0 ? 3'000 : 10 * random.below(4);
            current[key] = {std::string(size, static_cast<char>(revision)), revision};
            cache.update(key, {current[key].first, revision, {}});
            cache.resize(cache.capacity());
        } else if (action == 1) {
            current.erase(key);
            cache.erase(key);
        } else if (const std::optional<KvFound> found = cache.find(key)) {
            ASSERT_EQ(std::pair(std::string(found->value), found->revision), current.at(key));
        } else if (current.contains(key)) {
            cache.add(key, {current[key].first, current[key].second, {}});
        }
        ASSERT_LE(cache.bytes(), cache.capacity());
    }
    EXPECT_GT(cache.meter().hits(), 500U);
}

TEST(RecordCache, DropsTheOldestRecordsFirst) {
    RecordCache cache;
    cache.resize(10'000);
    for (int i = 0; i < 1'000; ++i) cache.add(std::to_string(i), {"value", 1, {}});
    EXPECT_FALSE(cache.find("0"));
    for (int i = 900; i < 1'000; ++i) EXPECT_TRUE(cache.find(std::to_string(i))) << i;
}

TEST(RecordCache, KeysThatAreReadAndErasedDisplaceNothing) {
    RecordCache cache;
    cache.resize(10'000);
    cache.add("kept", {"value", 1, {}});
    for (int i = 0; i < 1'000; ++i) {
        cache.add(std::to_string(i), {"value", 1, {}});
        cache.erase(std::to_string(i));
    }
    EXPECT_TRUE(cache.find("kept"));
    EXPECT_LT(cache.bytes(), 1'000U);
}

TEST(RecordCache, AnswersAfterAFlushAndIsEmptiedByASnapshot) {
    testing::Replica replica({.record_cache_bytes = 1 << 20}), other;
    replica.run(testing::set("key", "first"));
    replica.flush();
    EXPECT_EQ(replica->get("key")->value.view(), "first");
    EXPECT_EQ(replica->lookups().blocking(), 0U) << "the flushed table has answered";
    for (std::size_t i = 0; i < FlushedTables::kTablesMax; ++i) {
        replica.run(testing::set("other", "value"));
        replica.flush();
    }
    EXPECT_EQ(replica->get("key")->value.view(), "first");
    replica.run(testing::set("key", "second"));
    replica.flush();
    EXPECT_EQ(replica->get("key")->value.view(), "second");
    EXPECT_EQ(replica->record_cache().meter().misses(), 1U);

    for (int i = 0; i < 20; ++i) other.run(testing::set("key", "installed"));
    replica.install_from(other);
    EXPECT_EQ(replica->get("key")->value.view(), "installed");
}

std::shared_ptr<KvTable> table_with(std::initializer_list<const char*> keys, const char* value) {
    auto table = std::make_shared<KvTable>();
    for (const char* const key : keys) table->set(key, value, 1);
    return table;
}

TEST(FlushedTables, TheNewestTableThatMentionsAKeyDecides) {
    FlushedTables::Retired retired;
    FlushedTables tables(retired);
    tables.add(table_with({"kept", "replaced", "erased", "range/1", "range/2"}, "old"), 100);
    const auto newer = table_with({"replaced"}, "new");
    newer->erase("erased");
    newer->erase_through("range/", "range/2");
    tables.add(newer, 100);
    EXPECT_EQ(tables.find("kept").value()->value(), "old");
    EXPECT_EQ(tables.find("replaced").value()->value(), "new");
    EXPECT_EQ(tables.find("erased").value(), nullptr);
    EXPECT_EQ(tables.find("range/1").value(), nullptr);
    EXPECT_FALSE(tables.find("unknown"));

    tables.shrink_to(tables.bytes() - 1);
    EXPECT_FALSE(tables.find("kept"));
    EXPECT_EQ(tables.bytes(), newer->bytes());
    EXPECT_EQ(retired.size(), 1U);
}

TEST(FlushedTables, KeysThatAreAllOverwrittenNeedOneTable) {
    FlushedTables::Retired retired;
    FlushedTables tables(retired);
    for (int flush = 0; flush < 5; ++flush) tables.add(table_with({"a", "b"}, "value"), 2);
    EXPECT_EQ(retired.size(), 4U);
}

}  // namespace record_cache_test
}  // namespace raftbus
