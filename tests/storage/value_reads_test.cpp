// SPDX-License-Identifier: MPL-2.0
// How the values of one file are read together.
#include <gtest/gtest.h>

#include <algorithm>
#include <deque>
#include <fstream>
#include <string>
#include <vector>

#include "base/random.hpp"
#include "storage/values/value_disk.hpp"
#include "tests/testing/temp_directory.hpp"

namespace raftbus {
namespace value_reads_test {

class ValueReads : public ::testing::Test {
protected:
    static constexpr FileNumber kFile = 7;

    ValueReads() {
        for (char& byte : content) byte = static_cast<char>(random.below(256));
        std::ofstream(directory.path() + "/" + value_file_name(kFile)) << content;
    }

    void add(std::uint32_t offset, std::uint32_t size) {
        reads.push_back({.ref = {.place = {kFile, offset}, .size = size},
                         .into = buffers.emplace_back(size, '\0').data()});
    }
    void read_and_compare() {
        open_posix_value_disk(directory.path(), nullptr)->read(reads);
        for (const ValueRead& read : reads) {
            const std::size_t offset = std::min<std::size_t>(read.ref.place.offset, content.size());
            ASSERT_TRUE(std::string(read.into, read.got) == content.substr(offset, read.ref.size))
                << "at " << offset;
        }
    }

    testing::TempDirectory directory;
    Random random{1};
    std::string content = std::string(1 << 20, '\0');
    std::deque<std::string> buffers;
    std::vector<ValueRead> reads;
};

// Returns 0 if the kernel does not count them.
std::uint64_t read_calls_of_thread() {
    std::ifstream counters("/proc/thread-self/io");
    std::string name;
    for (std::uint64_t count = 0; counters >> name >> count;)
        if (name == "syscr:") return count;
    return 0;
}

TEST_F(ValueReads, NeighboursShareASystemCall) {
    for (std::uint32_t number = 0; number < 1'000; ++number) add(number * 1'040, 1'000);
    const std::uint64_t before = read_calls_of_thread();
    read_and_compare();
    EXPECT_LT(read_calls_of_thread() - before, 50U);
}

TEST_F(ValueReads, MayOverlapOrBeFarApartOrEndBeyondTheFile) {
    constexpr std::uint32_t kSteps[] = {0, 1, 500, 500, 500, 4'596, 4'597, 20'000};
    for (int round = 0; round < 20; ++round) {
        reads.clear();
        for (std::uint32_t offset = 0; offset < content.size() + 10'000;
             offset += kSteps[random.below(std::size(kSteps))])
            add(offset, random.below(4) == 0 ? 3'000 : 500);
        read_and_compare();
    }
}

TEST_F(ValueReads, ComeOutShortWhereTheFileEndsWithinARun) {
    for (std::uint32_t number = 0; number < 20; ++number) add(1'040'000 + number * 1'040, 1'000);
    read_and_compare();
}

}  // namespace value_reads_test
}  // namespace raftbus
