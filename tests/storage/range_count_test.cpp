// SPDX-License-Identifier: MPL-2.0
// Counts that do not scan: the runs against a set of keys, and the work of counts and pages against
// ceilings.
#include <gtest/gtest.h>

#include <set>

#include "base/random.hpp"
#include "tests/testing/commands.hpp"
#include "tests/testing/past_reads.hpp"
#include "tests/testing/replica.hpp"

namespace raftbus {
namespace range_count_test {

// Answers a scan of keys from the set, and ends it early at random.
ScanAnswer scan_of(const std::set<std::string>& keys, const ScanQuery& query, Random& random) {
    const KeyInterval range = KeyInterval::of(query);
    const std::uint64_t limit = std::min(query.limit, 1 + random.below(100));
    ScanAnswer answer;
    for (auto key = keys.lower_bound(range.start);
         key != keys.end() && range.contains(*key) && !answer.more; ++key) {
        answer.more = answer.items.size() == limit;
        if (!answer.more) answer.items.push_back({SharedBytes::copy(*key)});
    }
    return answer;
}

TEST(KeyRuns, CountExactlyWithinTheirMemoryWhileKeysChange) {
    for (std::uint64_t seed = 1; seed <= 40; ++seed) {
        Random random(seed);
        const KeyRunLimits limits{1 + random.below(8), std::uint64_t{200} << random.below(8),
                                  2 + random.below(16)};
        KeyRuns runs(limits);
        if (seed % 3 > 0) runs.begin_empty();
        std::set<std::string> keys;
        const auto some_key = [&] { return std::to_string(random.below(400)); };
        const auto change = [&](bool adds) {
            const std::string key = some_key();
            if (!adds && keys.erase(key) > 0) runs.erased(key);
            if (!adds) return;
            const bool created = keys.insert(key).second;
            if (seed % 2 == 0 && random.below(10) == 0)
                runs.maybe_created(key);
            else if (created)
                runs.created(key);
        };
        const KeyRuns::Scan scan = [&](const ScanQuery& query) {
            return random.below(10) == 0 ? std::nullopt
                                         : std::optional(scan_of(keys, query, random));
        };
        for (int step = 0; step < 200; ++step) {
            const bool growing = step / 50 % 2 == 0;
            for (std::uint64_t left = random.below(30); left > 0; --left)
                change(growing == (random.below(10) > 0));
            if (runs.wants_division()) runs.divide(scan);
            if (random.below(20) == 0) {
                const std::string stored =
                    std::exchange(runs, KeyRuns(limits)).encode(LogIndex(1), 2);
                ASSERT_TRUE(runs.load(stored, LogIndex(1), 2));
            }
            if (random.below(4) < seed % 4) continue;  // Counts would divide the runs first.
            KeyInterval range{random.below(4) == 0 ? "" : some_key(), {}};
            if (random.below(4) > 0) range.end = some_key();
            KeyInterval rest = range;
            std::uint64_t counted = 0;
            Work work(random.below(2) * 1'000);
            while (!runs.count(rest, counted, scan, work)) {
            }
            const auto in_range = [&](const std::string& key) { return range.contains(key); };
            ASSERT_EQ(counted, std::ranges::count_if(keys, in_range)) << seed << ", " << step;
            ASSERT_LE(runs.memory_bytes(), limits.bytes_max);
        }
    }
}

// A state with key versions and a history, whose keys were counted once.
class RangeWork : public ::testing::Test {
protected:
    static std::string key(std::uint64_t number) { return std::to_string(100'000 + number); }

    void fill(std::uint64_t keys) {
        state.run(testing::encoded(commands::ChangeSetting{"key-versions", 1}));
        write(0, keys, 1);
        state.flush();
        EXPECT_EQ(count({key(0), {}}), keys);
    }
    void write(std::uint64_t first, std::uint64_t end, std::uint64_t step) {
        std::deque<std::string> names;
        std::vector<Command> commands;
        for (std::uint64_t number = first; number < end; number += step)
            commands.push_back(testing::set(names.emplace_back(key(number)), "value"));
        state.apply(state.next_batch(commands));
    }
    Answer read(RangeQuery query) {
        Work work;
        SharedSearch search;
        Answer answer = read_range(*state, query, search, work).value();
        spent = work.spent();
        return answer;
    }
    std::uint64_t count(const KeyInterval& keys, LogIndex as_of = {}) {
        return std::get<CountAnswer>(read({.scan = keys.query(), .as_of = as_of, .counted = 0}))
            .count;
    }

    testing::Replica state{{.history = {.revisions = 1'000'000}}};
    std::uint64_t spent = 0;  // The work of the last read. A scanned key costs at least 5 units.
};

TEST_F(RangeWork, OfACount) {
    fill(2'000);
    EXPECT_EQ(count({key(100), key(1'900)}), 1'800U);
    EXPECT_LE(spent, 841U);
}

TEST_F(RangeWork, OfACountOfTenTimesTheKeys) {
    fill(20'000);
    EXPECT_EQ(count({key(100), key(19'820)}), 19'720U);
    EXPECT_LE(spent, 859U);
}

TEST_F(RangeWork, OfACountAtAnOldRevision) {
    fill(2'000);
    const LogIndex before = state->applied().index;
    write(0, 3'000, 2);
    state.run(
        Transaction{.then = {{.kind = StepKind::erase_range, .key = key(0), .end = key(50)}}});
    EXPECT_EQ(count({key(10), key(2'900)}, before), 1'990U);
    EXPECT_LE(spent, 3'409U);
}

TEST_F(RangeWork, OfTheFirstCountAfterALoadAndARestart) {
    constexpr std::uint64_t kKeys = 60'000, kBatchKeys = 500;
    state.run(testing::encoded(commands::ChangeSetting{"key-versions", 1}));
    for (std::uint64_t first = 0; first < kKeys; first += kBatchKeys)
        write(first, first + kBatchKeys, 1);
    state.restart();
    EXPECT_EQ(count({key(100), {}}), kKeys - 100);
    EXPECT_LE(spent, kKeys / 10 * Work::kItem);
}

TEST(KeyRuns, OfAnotherStateAreIgnored) {
    KeyRuns stored, loaded;
    stored.begin_empty();
    EXPECT_TRUE(loaded.load(stored.encode(LogIndex(1), 2), LogIndex(9), 2));
    EXPECT_TRUE(loaded.load(stored.encode(LogIndex(1), 2), LogIndex(1), 9));
    EXPECT_EQ(loaded.memory_bytes(), 0U);
}

TEST_F(RangeWork, OfAPage) {
    fill(2'000);
    RangeQuery query{KeyInterval{key(100), {}}.query()};
    query.scan.limit = 500;
    EXPECT_EQ(std::get<ScanAnswer>(read(query)).items.size(), 500U);
    EXPECT_LE(spent, 2'585U);
}

TEST(KeyRuns, AreDroppedIfOnlyBlindWritesFollow) {
    testing::Replica state;
    const auto write = [&](std::string_view prefix, int keys) {
        for (int i = 0; i < keys; ++i)
            state.run(testing::set(std::string(prefix) + std::to_string(i), ""));
    };
    const auto count = [&] {
        RangeQuery query{.scan = KeyInterval::of_prefix("a").query(), .counted = 0};
        return std::get<CountAnswer>(testing::finish_read(read_range, *state, query)).count;
    };
    write("a", 100);
    EXPECT_EQ(count(), 100U);
    EXPECT_EQ(state->key_runs().memory_bytes(), 0U) << "a small count leaves no run";
    write("a", 300);
    EXPECT_EQ(count(), 300U);
    EXPECT_GT(state->key_runs().memory_bytes(), 0U);
    write("b", 1'200);
    EXPECT_EQ(state->key_runs().memory_bytes(), 0U);
}

}  // namespace range_count_test
}  // namespace raftbus
