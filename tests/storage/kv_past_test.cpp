// SPDX-License-Identifier: MPL-2.0
// Reads of the past and in reverse, against a copy of the keys at every revision.
#include <gtest/gtest.h>

#include "base/random.hpp"
#include "tests/storage/kv_subject.hpp"
#include "tests/testing/commands.hpp"
#include "tests/testing/old_versions.hpp"
#include "tests/testing/past_reads.hpp"

namespace raftbus {
namespace kv_past_test {

using testing::Kind;
using testing::Subject;
using namespace std::chrono_literals;

class KvPastTest : public ::testing::TestWithParam<Kind> {
protected:
    KvPastTest() { state.speak(kKnowsLeases); }

    void keep(std::string_view limit, std::uint64_t value) {
        state.apply(testing::encoded(commands::ChangeSetting{limit, value}));
    }
    LogIndex applied() { return state->applied().index; }
    LogIndex first(const KeyInterval& keys = {}) { return state->history().first(applied(), keys); }
    void set(std::string_view key) { state.apply(testing::set(key, "v")); }

    // In pages, and with so little work that most reads take several turns.
    std::vector<std::string> read_all(RangeQuery query) {
        std::vector<std::string> all;
        for (;;) {
            const auto page =
                std::get<ScanAnswer>(testing::finish_read(read_range, *state, query, 30));
            for (const Item& item : page.items)
                all.push_back(std::string(item.key.view()) + "=" + std::string(item.value.view()));
            if (!page.more) return all;
        }
    }

    Subject state{GetParam()};
};
INSTANTIATE_TEST_SUITE_P(All, KvPastTest,
                         ::testing::Values(Kind::rocksdb, Kind::rocksdb_three_layers),
                         testing::name_of);

TEST_P(KvPastTest, EveryRevisionIsReadAsItWasInEitherDirection) {
    keep("history-time", 1'000);
    Random random(1);
    const auto some_key = [&] { return std::to_string(100 + random.below(60)); };
    std::map<std::string, std::string> keys;
    std::map<LogIndex, std::map<std::string, std::string>> copies;
    for (int round = 0; round < 40; ++round) {
        const std::string from = some_key(), to = some_key(), value = std::to_string(round);
        Transaction change{.then = {{.kind = StepKind::erase_range, .key = from, .end = to}}};
        std::erase_if(keys, [&](const auto& one) { return from <= one.first && one.first < to; });
        for (std::uint64_t left = random.below(30); left > 0; --left)
            change.then.push_back(
                {StepKind::set, keys.insert_or_assign(some_key(), value).first->first, value});
        state.transact(change);
        copies[applied()] = keys;
    }
    state.restart();
    for (const auto& [revision, copy] : copies) {
        const std::string from = some_key();
        std::vector<std::string> expected;
        for (auto at = copy.lower_bound(from); at != copy.end(); ++at)
            expected.push_back(at->first + "=" + at->second);
        RangeQuery query{testing::range(from, std::nullopt), revision};
        query.scan.limit = 1 + random.below(9);
        EXPECT_EQ(read_all(query), expected);
        query.scan.reverse = true;
        std::ranges::reverse(expected);
        EXPECT_EQ(read_all(query), expected);
    }
}

TEST_P(KvPastTest, WithoutAHistoryOnlyPinnedKeysAreRecordedAndOnlyWhileTheyAre) {
    set("a");
    EXPECT_EQ(state->history().log().bytes(), 0U);
    const LogIndex pinned = applied();
    state->history().pin(KeyInterval::of_prefix("a"), pinned, Moment(10s));
    set("b");
    EXPECT_EQ(state->history().log().bytes(), 0U);
    set("a");
    EXPECT_EQ(first(KeyInterval::of_key("a")), pinned);
    EXPECT_EQ(first(), applied());
    state->history().release(Moment(10s));
    set("a");
    EXPECT_EQ(first(KeyInterval::of_key("a")), applied());
    EXPECT_FALSE(state->history().ages());
    EXPECT_EQ(state->history().log().bytes(), 0U);
}

TEST_P(KvPastTest, NoPinIsRefusedHoweverManyThereAre) {
    for (int i = 0; i < 100; ++i) {
        const LogIndex pinned = applied();
        const std::string key = std::to_string(i);
        state->history().pin(KeyInterval::of_key(key), pinned, Moment(10s));
        set(key);
        EXPECT_LE(first(KeyInterval::of_key(key)), pinned);
        GetQuery query{SharedBytes::copy(key), pinned};
        EXPECT_FALSE(std::get<GetAnswer>(testing::finish_read(get_as_of, *state, query)).item);
    }
}

TEST_P(KvPastTest, APinOutlivesTheStartAndTheEndOfAHistory) {
    state.apply(testing::set("a", "old"));
    const LogIndex pinned = applied();
    state->history().pin(KeyInterval::of_key("a"), pinned, Moment(10s));
    for (const std::uint64_t revisions : {100, 0}) {
        set("a");
        keep("history-revisions", revisions);
        GetQuery query{SharedBytes::copy("a"), pinned};
        const Answer answer = testing::finish_read(get_as_of, *state, query);
        EXPECT_EQ(std::get<GetAnswer>(answer).item.value().value.view(), "old");
        EXPECT_GT(first(), pinned) << "other keys were not recorded";
    }
}

TEST_P(KvPastTest, AHistoryEndsAtItsTimeAndAtItsBytes) {
    keep("history-time", 1'000);
    state.at_ms(1'000);
    set("a");
    const LogIndex old = applied();
    state.at_ms(2'000);
    set("a");
    EXPECT_LT(first(), old);
    state.at_ms(2'001);
    set("a");
    EXPECT_EQ(first(), old);
    keep("history-bytes", 1'000);
    for (int i = 0; i < 50; ++i) set(std::to_string(i));
    EXPECT_LE(state->history().log().bytes(), 1'000U);
    EXPECT_GT(first(), old + 10);
}

TEST_P(KvPastTest, AHistoryThatWasOffForAWhileDoesNotReachAcrossThat) {
    keep("history-revisions", 100);
    set("a");
    state.restart();
    keep("history-revisions", 0);
    set("a");
    state.restart();
    keep("history-revisions", 100);
    const LogIndex again = applied();
    set("a");
    state.restart();
    EXPECT_EQ(first(), again);
    HistoryQuery query{SharedBytes::copy("a"), 100, 1'000};
    const Answer changes = testing::finish_read(history_of, *state, query);
    EXPECT_EQ(std::get<HistoryAnswer>(changes).versions.size(), 2U) << "and the value at `again`";
}

TEST(Deletions, BusyPrefixesGetCoarseAndQuietOnesStayExact) {
    Deletions deletions;
    EXPECT_TRUE(deletions.maybe_after("quiet/", 5)) << "it has not begun";
    deletions.begin_at(2);
    deletions.add("quiet/a", "quiet/c", 7);
    for (std::uint64_t i = 10; i < 5 * Deletions::kIntervalsMax; ++i) {
        const std::string key = (i % 2 ? "jobs/" : "tmp/") + std::to_string(i);
        deletions.add(key, key, i);
    }
    Deletions loaded;
    ASSERT_TRUE(loaded.load(deletions.encode()));
    EXPECT_LT(deletions.encode().size(), 32 * Deletions::kIntervalsMax);
    EXPECT_TRUE(loaded.maybe_after("quiet/b", 6));
    EXPECT_FALSE(loaded.maybe_after("quiet/", 7));
    EXPECT_FALSE(loaded.maybe_after("other/", 2));
    EXPECT_TRUE(loaded.maybe_after("other/", 1));
    for (std::uint64_t i = 11; i < 5 * Deletions::kIntervalsMax; i += 2)
        ASSERT_TRUE(loaded.maybe_after("jobs/" + std::to_string(i), i - 1)) << i;
}

}  // namespace kv_past_test
}  // namespace raftbus
