// SPDX-License-Identifier: MPL-2.0
// The sorter against a map, with so little memory that every entry is a run, and with enough.
#include "storage/disk/run_sorter.hpp"

#include <gtest/gtest.h>

#include <filesystem>
#include <map>

#include "messages/random.hpp"
#include "tests/testing/temp_directory.hpp"

namespace raftbus {
namespace run_sorter_test {

TEST(RunSorter, KeepsTheLastValueOfEachKeyInOrder) {
    using Entries = std::vector<std::pair<std::string, std::string>>;
    const testing::TempDirectory place;
    for (const std::size_t memory_bytes : {1, 100'000, 100'000'000}) {
        RunSorter sorter(place.path(), memory_bytes);
        std::map<std::string, std::string> expected;
        Random random(memory_bytes);
        for (int i = 0; i < 600; ++i) {
            const std::string key(random.below(3), static_cast<char>(random.below(256)));
            expected[key] = std::string(random.below(i % 10 ? 3 : 40'000), static_cast<char>(i));
            sorter.add(key, expected[key]);
        }
        Entries merged;
        sorter.merge([&](auto key, auto value) { merged.emplace_back(key, value); });
        EXPECT_TRUE(merged == Entries(expected.begin(), expected.end())) << memory_bytes;
        EXPECT_EQ(sorter.bytes_merged(), sorter.bytes());
        EXPECT_TRUE(std::filesystem::is_empty(place.path()));
    }
}

TEST(RunSorter, ReportsAnUnusableDirectory) {
    const testing::TempDirectory place;
    RunSorter sorter(place.path() + "/missing", 1);
    sorter.add("a", "1");
    EXPECT_THROW(sorter.add("b", "2"), DiskFailed);
}

}  // namespace run_sorter_test
}  // namespace raftbus
