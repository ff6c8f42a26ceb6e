// SPDX-License-Identifier: MPL-2.0
// The table of what changed since the last flush, against a map.
#include <gtest/gtest.h>

#include <map>
#include <optional>
#include <random>
#include <string>
#include <utility>
#include <vector>

#include "storage/kv/table.hpp"

namespace raftbus::testing {
namespace kv_table_test {

// Short keys are stored in the entry, long ones elsewhere; some are prefixes of others.
std::string key_of(std::uint32_t number) {
    std::string key = "k" + std::to_string(number % 500);
    if (number % 3 == 0) key.append(40, 'x');
    if (number % 7 == 0) key.push_back('\0');
    return key;
}

TEST(KvTable, HoldsWhatAMapHolds) {
    struct Value {
        std::string bytes;
        std::uint64_t revision;
        WallTime expires_at;
        bool operator==(const Value&) const = default;
    };
    std::mt19937 random(11);
    KvTable table;
    std::map<std::string, std::optional<Value>> truth;
    for (std::uint64_t revision = 1; revision <= 20'000; ++revision) {
        const std::string key = key_of(random());
        if (random() % 4 == 0) {
            table.erase(key);
            truth[key] = std::nullopt;
        } else {
            const WallTime expires_at(random() % 3 == 0 ? 1 + std::int64_t(random()) : 0);
            const std::string value(random() % 200, static_cast<char>('a' + random() % 26));
            table.set(key, value, revision, expires_at);
            truth[key] = Value{value, revision, expires_at};
        }
    }
    const auto seen = [](const KvTable::Entry& entry) -> std::optional<Value> {
        if (!entry.record) return std::nullopt;
        const KvTable::Record& record = *entry.record;
        return Value{std::string(record.value()), record.revision, record.expires_at()};
    };
    auto expected = truth.begin();
    ASSERT_EQ(table.entries().size(), truth.size());
    for (const auto& [key, entry] : table.entries()) {
        EXPECT_EQ(key.view(), expected->first);
        EXPECT_EQ(seen(*entry), expected->second);
        ASSERT_EQ(table.find(key.view()), entry);
        ++expected;
    }
}

TEST(KvTable, OrdersMoreNewKeysThanItLetsWait) {
    constexpr std::uint32_t kKeys = 5'000, kStride = 2'003;
    const auto name = [](std::uint32_t number) { return std::to_string(10'000 + number); };
    KvTable table;
    for (std::uint32_t i = 0; i < kKeys; ++i) table.set(name(i * kStride % kKeys), "v", i + 1);
    std::uint32_t next = 0;
    for (const auto& [key, entry] : table.entries()) ASSERT_EQ(key.view(), name(next++));
    EXPECT_EQ(next, kKeys);
}

TEST(KvTable, ExpectingKeysChangesNothing) {
    KvTable table;
    std::vector<std::string> keys;
    for (std::uint32_t i = 0; i < 40; ++i) keys.push_back(key_of(i));
    for (std::uint32_t i = 0; i < 20; ++i) table.set(keys[i], "v", i + 1);
    const std::uint64_t bytes = table.bytes();
    table.expect(std::vector<std::string_view>(keys.begin(), keys.end()));
    table.expect({});
    EXPECT_EQ(table.bytes(), bytes);
    EXPECT_EQ(table.entries().size(), 20u);
    EXPECT_EQ(table.find(keys[30]), nullptr);
}

TEST(KvTable, LeavesTheExpectedKeysThatItLacksToTheLayersBeneath) {
    KvTable table;
    table.set("present", "v", 1);
    table.erase("deleted");
    const std::vector<std::string_view> keys{"present", "absent", "deleted"};
    std::span<const std::string_view> rest(keys);
    ExpectedKeys group;
    ASSERT_TRUE(group.take_from(rest));
    table.expect(group);
    ASSERT_EQ(group.hashes().size(), 1U);
    EXPECT_EQ(group.hashes()[0], hash_of_key("absent"));
    EXPECT_FALSE(group.take_from(rest));
}

TEST(KvTable, OneThatIsMovedKeepsItsEntries) {
    KvTable table(100);
    table.set("key", "value", 3);
    const KvTable moved = std::exchange(table, KvTable(7));
    ASSERT_NE(moved.find("key"), nullptr);
    EXPECT_EQ(moved.find("key")->record->value(), "value");
    EXPECT_EQ(table.find("key"), nullptr);
    table.set("key", "other", 4);
    EXPECT_EQ(moved.find("key")->record->revision, 3u);
}

}  // namespace kv_table_test
}  // namespace raftbus::testing
