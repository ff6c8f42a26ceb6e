// SPDX-License-Identifier: MPL-2.0
// The sorter against a map, with so little memory that every entry is a run, and with enough.
#include "storage/disk/run_sorter.hpp"

#include <gtest/gtest.h>

#include <filesystem>
#include <map>

#include "base/random.hpp"
#include "tests/testing/temp_directory.hpp"

namespace raftbus {
namespace run_sorter_test {

void expect_like_a_map(RunSorter::Keep keep, std::size_t memory_bytes) {
    using Entries = std::vector<std::pair<std::string, std::string>>;
    const testing::TempDirectory place;
    RunSorter sorter(place.path(), memory_bytes, keep);
    std::map<std::string, std::string> expected;
    Random random(memory_bytes);
    for (int i = 1; i <= 600; ++i) {
        const std::string key(random.below(3), static_cast<char>(random.below(256)));
        const std::string value(random.below(i % 10 ? 3 : 40'000), static_cast<char>(i));
        if (keep == RunSorter::Keep::last || !expected.contains(key)) expected[key] = value;
        sorter.add(key, value);
        if (i % 300 != 0) continue;
        Entries merged;
        RunSorter::Cursor entry(sorter);
        for (; entry.valid(); entry.next()) merged.emplace_back(entry.key(), entry.value());
        EXPECT_TRUE(merged == Entries(expected.begin(), expected.end())) << memory_bytes;
        EXPECT_EQ(entry.bytes_passed(), sorter.bytes());
    }
    EXPECT_TRUE(std::filesystem::is_empty(place.path()));
}

TEST(RunSorter, KeepsTheFirstOrLastValueOfEachKeyInOrder) {
    for (const RunSorter::Keep keep : {RunSorter::Keep::first, RunSorter::Keep::last})
        for (const std::size_t memory_bytes : {1, 100'000, 100'000'000})
            expect_like_a_map(keep, memory_bytes);
}

TEST(RunSorter, ReportsAnUnusableDirectory) {
    const testing::TempDirectory place;
    RunSorter sorter(place.path() + "/missing", 1);
    sorter.add("a", "1");
    EXPECT_THROW(sorter.add("b", "2"), DiskFailed);
}

}  // namespace run_sorter_test
}  // namespace raftbus
