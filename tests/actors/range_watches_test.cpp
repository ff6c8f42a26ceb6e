// SPDX-License-Identifier: MPL-2.0
// The index of range watches: what a search finds, and how many ranges it examines.
#include "actors/state_machine/watches/range_watches.hpp"

#include <gtest/gtest.h>

#include <map>
#include <set>

#include "base/random.hpp"

namespace raftbus {
namespace range_watches_test {

std::string numbered(std::uint64_t number) {
    return std::to_string(1'000'000 + number);
}

struct Found {
    std::multiset<WatchNumber> watches;
    std::size_t examined = 0;
};
Found search(const RangeWatches& index, std::string_view key) {
    Found found;
    found.examined = index.each(key, [&](WatchNumber watch) { found.watches.insert(watch); });
    return found;
}

// The ranges may be equal, empty or endless. The index first grows, and then shrinks.
TEST(RangeWatches, AgreesWithLookingAtAll) {
    constexpr std::uint64_t kKeys = 30, kSteps = 3'000;
    Random random(1);
    RangeWatches index;
    std::map<WatchNumber, KeyInterval> all;
    for (std::uint64_t step = 1; step <= kSteps || !all.empty(); ++step) {
        if (all.empty() || (step <= kSteps && random.below(3) > 0)) {
            const std::uint64_t start = random.below(kKeys);
            KeyInterval range{numbered(start), numbered(start + random.below(12) - 1)};
            if (random.below(50) == 0) range.end.reset();
            index.add(range, WatchNumber(step));
            all.emplace(WatchNumber(step), range);
        } else {
            const auto gone = std::next(all.begin(), std::ptrdiff_t(random.below(all.size())));
            index.remove(gone->second, gone->first);
            index.remove(gone->second, gone->first);
            all.erase(gone);
        }
        const std::string key = numbered(random.below(kKeys + 12));
        std::multiset<WatchNumber> expected;
        for (const auto& [watch, range] : all)
            if (range.contains(key)) expected.insert(watch);
        ASSERT_EQ(search(index, key).watches, expected) << "step " << step;
        ASSERT_EQ(index.empty(), all.empty());
    }
}

TEST(RangeWatches, ASearchPassesOverTheRangesThatLackTheKey) {
    constexpr std::uint64_t kWatches = 20'000;
    constexpr std::size_t kHeightMax = 20;  // The bound for an AVL tree of this size.
    const auto range = [](std::uint64_t i) {
        return KeyInterval{"b" + numbered(i), "d" + numbered(i)};
    };
    RangeWatches index;
    const auto expect_matches = [&](const std::string& key, std::size_t matches) {
        const Found found = search(index, key);
        EXPECT_EQ(found.watches.size(), matches) << key;
        EXPECT_LE(found.examined, (1 + matches) * kHeightMax) << key;
    };
    for (std::uint64_t i = 1; i <= kWatches; ++i) index.add(range(i), WatchNumber(i));
    expect_matches("a", 0);
    expect_matches("b" + numbered(1), 1);
    expect_matches("c", kWatches);
    expect_matches("d" + numbered(kWatches - 1), 1);
    expect_matches("e", 0);

    const KeyInterval endless{"", std::nullopt};
    index.add(endless, WatchNumber(kWatches + 1));
    expect_matches("e", 1);
    index.remove(endless, WatchNumber(kWatches + 1));
    EXPECT_EQ(search(index, "e").examined, 0U);
}

}  // namespace range_watches_test
}  // namespace raftbus
