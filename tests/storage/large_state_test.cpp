// SPDX-License-Identifier: MPL-2.0
// Costs that must not grow with the size of the state, each at a small scale.
#include <gtest/gtest.h>

#include <random>

#include "storage/kv/apply/long_deletion.hpp"
#include "storage/kv/rocksdb/file_format.hpp"
#include "storage/kv/rocksdb/merged_files.hpp"
#include "tests/testing/old_versions.hpp"
#include "tests/testing/past_reads.hpp"
#include "tests/testing/value_store.hpp"

namespace raftbus {
namespace large_state_test {

using testing::large;

// Consecutive writes are far apart in the order of the keys. Each tenth begins with the same digit.
std::string key_of(int number) {
    return std::to_string(number % 10) + "/" + std::to_string(number);
}

class Store : public testing::ValueStore {
public:
    explicit Store(const HistoryLimits& history = {}, std::uint32_t version = kVersions.newest)
        : ValueStore(version) {
        layers = {
            .history = history, .segment_bytes = 8'000, .deletions = {.detach_after_keys = 1}};
        open();
    }

    void fill(int keys, const std::string& value, int per_batch = 50) {
        for (int first = 0; first < keys; first += per_batch) {
            std::deque<std::string> names;
            std::vector<Command> commands;
            for (int i = first; i < first + per_batch; ++i)
                commands.push_back(testing::set(names.emplace_back(key_of(i)), value));
            state->apply(logged(commands), nullptr);
            testing::write_history(*state);
        }
    }
    // Afterwards only the keys refer to the value files.
    void fill_and_compact(int keys) {
        fill(keys, large('v'));
        history().begin_at(applied());
        flush();
    }

    Batch deletion_before(std::string_view end) {
        std::string packed;
        append_transaction(packed,
                           {.then = {{.kind = StepKind::erase_range, .key = "0", .end = end}}});
        return logged({testing::transaction(packed)});
    }
    void begin_deletion(std::string_view end = "a") {
        state->detach_deletions();
        const Batch batch = deletion_before(end);
        for (Work work(100); !state->apply_some(batch, nullptr, work);) work = Work(100);
        ASSERT_TRUE(deletion());
    }
    void step() {
        Work work(500);
        state->delete_some(work);
        testing::write_history(*state);
    }
    void end_deletion() {
        while (deletion()) step();
    }

    std::string get_at(LogIndex revision, std::string_view key) {
        GetQuery query{SharedBytes::copy(key), revision};
        const Answer answer = testing::finish_read(get_as_of, *state, query);
        return std::string(std::get<GetAnswer>(answer).item.value().value.view());
    }
    std::uint64_t copied_bytes() {
        return history().log().bytes() - history().log().files().bytes();
    }
    const LongDeletion* deletion() const { return state->parts().deletion.get(); }
    KvHistory& history() { return state->history(); }
    LogIndex applied() const { return state->applied().index; }
};

TEST(LargeFill, TheHistoryCopiesNoValueWhenTheIndexIsFull) {
    Store store({.revisions = 1'000});
    store.options.index_bytes_max = 1;
    store.open();
    store.fill(200, large('v'));
    store.flush();
    EXPECT_LT(store.copied_bytes(), 40'000U);
    store.open();
    store.collect();
    const HistoryView view = store.history().view({}, store.applied());
    int changes = 0;
    for (ChangePosition at{view.first.next()}; at < view.end;)
        at = read_piece(view, *store.state->segments(), at, 1)
                 .each(at, [&](const ChangeRecord& change, auto) {
                     changes += change.value == large('v') ? 1 : 0;
                     return true;
                 });
    EXPECT_EQ(changes, 200);
}

TEST(LargeFill, ManyKeysPostponeAFlushUntilTheLoadEnds) {
    Store store;
    store.layers.flush_bytes = 100'000;
    store.open();
    store.fill(34'000, large('v', 100), 2'000);
    store.flush();
    store.fill(200, large('w'), 200);
    EXPECT_FALSE(store.state->wants_flush());
    for (int second = 0; second < 3; ++second) store.values().tick();
    EXPECT_TRUE(store.state->wants_flush());
    store.open();
    EXPECT_EQ(store.values().index().size(), 34'000U) << "the notes have filled several blocks";
}

TEST(LargeDeletion, LooksUpOnlyTheKeysWithATtl) {
    Store store({.revisions = 1'000});
    store.fill(100, "small", 100);
    store.write(testing::ttl(60'000, testing::set("5", "timed")));
    store.flush();
    store.open();
    const LogIndex before = store.applied();
    store.begin_deletion();
    store.end_deletion();
    EXPECT_EQ(store.state->lookups().blocking(), 1U);
    EXPECT_EQ(store.get_at(before, key_of(77)), "small");
}

TEST(LargeDeletion, KeepsTheVacatedFilesForExactlyAsLongAsItsRevision) {
    Store store({.revisions = 1'000});
    store.fill_and_compact(300);
    const LogIndex before = store.applied();
    store.begin_deletion();
    store.end_deletion();
    store.collect();
    EXPECT_LT(store.copied_bytes(), 60'000U);

    store.open();
    store.collect();
    for (int i = 0; i < 300; ++i) ASSERT_EQ(store.get_at(before, key_of(i)), large('v')) << i;
    store.history().begin_at(store.applied());
    store.flush();
    EXPECT_EQ(store.file_bytes(), 0U);
}

TEST(LargeDeletion, FindsItsValuesAgainAfterACrash) {
    Store store({.revisions = 1'000});
    store.fill_and_compact(100);
    const LogIndex before = store.applied();
    store.begin_deletion();
    store.end_deletion();
    store.values().files()->sweep();
    store.open();
    store.collect();
    for (int i = 0; i < 100; ++i) ASSERT_EQ(store.get_at(before, key_of(i)), large('v')) << i;
}

TEST(LargeDeletion, CopiesAFewValuesOutOfManyFiles) {
    Store store({.bytes = 100'000});
    store.fill_and_compact(300);
    const LogIndex before = store.applied();
    store.begin_deletion("1");
    store.end_deletion();
    store.flush();
    EXPECT_EQ(store.history().log().files().bytes(), 0U);
    EXPECT_EQ(store.get_at(before, key_of(10)), large('v'));
}

TEST(LargeDeletion, IsNotRecordedOnceTheHistoryHasDroppedIt) {
    Store store({.bytes = 100'000});
    store.fill_and_compact(300);
    store.begin_deletion();
    store.end_deletion();
    EXPECT_EQ(store.history().first(store.applied()), store.applied());
    EXPECT_TRUE(store.history().log().empty());
    store.write(testing::set("later", "1"));
    store.write(testing::set("later", "2"));
    store.flush();
    store.open();
    EXPECT_EQ(store.get_at(store.applied().previous(), "later"), "1");
}

TEST(LargeDeletion, PausesOnlyWhileWritesPass) {
    Store store;
    store.fill(2'000, "v", 2'000);
    store.begin_deletion();
    store.write(testing::set("other", "v"));
    EXPECT_TRUE(store.deletion()->may_pause());
    for (int i = 0; i < 20; ++i) store.step();
    EXPECT_FALSE(store.deletion()->may_pause());
}

TEST(LargeDeletion, LetsAWritePassAnHourLaterWithTheSameDigest) {
    for (const std::uint32_t version : {kKnowsCappedDeletions - 1, kKnowsCappedDeletions}) {
        Store slow({}, version), fast({}, version);
        for (Store* store : {&slow, &fast}) store->fill(12'000, "v", 12'000);
        fast.state->apply(fast.deletion_before("a"), nullptr);
        slow.begin_deletion();
        while (slow.state->parts().keys_deleted < 11'000) slow.step();

        Batch late = slow.logged({testing::set("other", "v")});
        late.header.time = WallTime(3'600'000'000);
        fast.state->apply(late, nullptr);
        Work work;
        const bool passed = slow.state->apply_some(late, nullptr, work);
        EXPECT_EQ(passed, version == kKnowsCappedDeletions);
        slow.end_deletion();
        if (!passed) slow.state->apply(late, nullptr);
        EXPECT_EQ(slow.state->digest(), fast.state->digest());
    }
}

TEST(ManyTables, AllOfThemAreCountedAfterAStart) {
    constexpr std::uint64_t kTables = 45;
    const testing::TempDirectory directory;
    rocksdb::Options options;
    options.create_if_missing = options.disable_auto_compactions = true;
    options.max_open_files = 20;
    std::unique_ptr<rocksdb::DB> db;
    ASSERT_TRUE(file_format::open(options, directory.path(), db).ok());
    for (std::uint64_t i = 0; i < kTables; ++i)
        ASSERT_TRUE(db->Put({}, "key", "value").ok() && db->Flush({}).ok());
    db.reset();
    ASSERT_TRUE(file_format::open_read_only(options, directory.path(), db).ok());
    const MergedFiles files(*db);
    EXPECT_EQ(files.written, kTables);
    EXPECT_EQ(files.in_level_0, kTables);
}

// Flushes that many values of 100 KB again and again, while RocksDB cannot merge. Returns the
// number of flushes after which writers must slow down, or `most`.
int flushes_until_merges_are_behind(Store& store, int values, int most) {
    std::string noise(100'000, '\0');
    std::ranges::generate(noise, std::minstd_rand());
    rocksdb::Env& env = *rocksdb::Env::Default();
    const int threads = env.GetBackgroundThreads();
    env.SetBackgroundThreads(0);
    int flushes = 0;
    for (; flushes < most && !store.state->merges_behind(); ++flushes) {
        store.fill(values, noise, 1);
        store.flush();
    }
    env.SetBackgroundThreads(threads);
    return flushes;
}

TEST(ManyTables, LargeFlushesAskWritersToSlowDownWhileNoMergeRuns) {
    Store store;
    store.options.threshold = 0;
    store.open();
    const int flushes = flushes_until_merges_are_behind(store, 60, 40);
    EXPECT_GE(flushes, 20);
    EXPECT_LE(flushes, 30);  // The first files go to the empty levels below level 0.
}

TEST(ManyTables, SmallFlushesAreMergedWithEachOtherWhileNoMergeRuns) {
    Store store;
    store.options.threshold = 0;
    store.open();
    EXPECT_EQ(flushes_until_merges_are_behind(store, 1, 60), 60);
    store.open();
    EXPECT_EQ(store.get_at(store.applied(), key_of(0)).size(), 100'000U);
}

TEST(ManyTables, TheCachesLeaveRoomForTheActualIndexes) {
    Store store;
    store.options.threshold = 0;
    store.layers.record_cache_bytes = 1 << 20;
    store.open();
    store.fill(200, large('v', 5'000), 200);
    store.flush();
    const auto& state = dynamic_cast<const KvLayers&>(*store.state);
    const std::uint64_t left = store.layers.record_cache_bytes - state.parts().memory_bytes() -
                               state.record_cache().capacity();
    EXPECT_GT(left, 200U * 8) << "each of these keys has an entry in the index";
}

}  // namespace large_state_test
}  // namespace raftbus
