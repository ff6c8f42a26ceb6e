// SPDX-License-Identifier: MPL-2.0
// Large values in the history: they stay in their files, which live as long as the history needs
// them, and they travel with snapshots.
#include <gtest/gtest.h>

#include <filesystem>

#include "storage/kv/rocksdb/archive.hpp"
#include "tests/testing/old_versions.hpp"
#include "tests/testing/past_reads.hpp"
#include "tests/testing/value_store.hpp"

namespace raftbus {
namespace history_references_test {

using testing::large;
using Values = std::vector<std::string>;

class Store : public testing::ValueStore {
public:
    explicit Store(const HistoryLimits& limits = {.revisions = 1'000},
                   std::uint32_t version = kVersions.newest)
        : ValueStore(version) {
        layers = {.history = limits, .segment_bytes = 8'000};
        open();
    }

    // Sets the key to `count` different values, and returns them.
    Values overwrite(std::string_view key, int count) {
        Values values;
        for (int i = 0; i < count; ++i) {
            values.push_back(large('v') + std::to_string(log->last().index.value) + ".");
            write(testing::set(key, values.back()));
            testing::write_history(*state);
        }
        return values;
    }
    // Returns the new values of all changes, and checks each old value against its predecessor.
    Values changes() { return changes_in(history().view({}, applied()), *state->segments()); }
    static Values changes_in(const HistoryView& view, SegmentSource& source) {
        Values values;
        std::map<std::string, std::string> held;
        for (ChangePosition at{view.first.next()}; at < view.end;)
            at = read_piece(view, source, at, 1).each(at, [&](const ChangeRecord& change, auto) {
                const auto [before, fresh] = held.try_emplace(std::string(change.key));
                EXPECT_TRUE(fresh || change.before.value().value == before->second);
                before->second = values.emplace_back(change.value.value());
                return true;
            });
        return values;
    }
    std::uint64_t referenced_bytes() {
        std::uint64_t bytes = 0;
        for (const SegmentInfo& segment : history().view({}, applied()).segments)
            bytes += segment.referenced;
        return bytes;
    }
    KvHistory& history() { return state->history(); }
    LogIndex applied() const { return state->applied().index; }
};

Status install(Store& to, const std::string& snapshot, EntryId last) {
    auto incoming = to.state->receive_snapshot();
    EXPECT_TRUE(incoming->append(snapshot));
    Status done = to.state->begin_install(std::move(incoming), last)();
    to.state->end_install(done.ok());
    return done;
}

TEST(HistoryReferences, NeitherTheNewNorTheOldValueIsCopied) {
    Store store;
    const Values values = store.overwrite("key", 100);
    store.flush();
    EXPECT_GT(store.referenced_bytes(), 195'000U);
    EXPECT_LT(store.history().log().bytes(), 140'000U) << "the files, and the keys";
    EXPECT_EQ(store.changes(), values);
    store.open();
    store.collect();
    EXPECT_EQ(store.changes(), values);
    GetQuery query{SharedBytes::copy("key"), LogIndex(11)};
    const Answer answer = testing::finish_read(get_as_of, *store.state, query);
    EXPECT_EQ(std::get<GetAnswer>(answer).item.value().value.view(), values[9]);
}

TEST(HistoryReferences, TheFilesLeaveWithTheirSegments) {
    Store store({.revisions = 200});
    store.overwrite("key", 100);
    store.write(testing::erase("key"));
    store.flush();
    EXPECT_GT(store.file_bytes(), 100'000U);
    store.state->apply(store.logged(std::vector<Command>(200)), nullptr);
    store.values().files()->sweep();
    EXPECT_GT(store.file_bytes(), 100'000U) << "a restart would still find the segments";
    store.flush();
    EXPECT_EQ(store.file_bytes(), 0U);
}

TEST(HistoryReferences, ALimitOfBytesCountsTheFiles) {
    Store store({.bytes = 200'000});
    for (int round = 0; round < 40; ++round) {
        for (int key = 0; key < 20; ++key) store.overwrite(std::to_string(key), 1);
        store.flush();
        EXPECT_LE(store.file_bytes(), 200'000U + 2 * Store::kSegmentBytes);
        EXPECT_GE(store.changes().size(), std::min(60U, 20U * (round + 1U))) << round;
    }
}

TEST(HistoryReferences, OverwritesOfOldValuesDoNotEmptyAFullHistory) {
    constexpr int kKeys = 600, kStride = 157;  // Successive overwrites hit different files.
    Store store({.bytes = 600'000});
    for (int write = 0; write < 3 * kKeys; ++write) {
        store.overwrite(std::to_string(write * (write < kKeys ? 1 : kStride) % kKeys), 1);
        const std::uint64_t kept =
            store.applied().value - store.history().first(store.applied()).value;
        if (write >= kKeys) {
            ASSERT_GE(kept, 150U) << "after write " << write;
        }
    }
}

TEST(HistoryReferences, RareLargeValuesDoNotKeepManyFiles) {
    Store store;
    for (int i = 0; i < 30; ++i) {
        store.overwrite("key", 1);
        store.flush();  // Each value is alone in its segment of the log.
    }
    EXPECT_LE(store.file_bytes(), 6 * Store::kSegmentBytes);
    EXPECT_EQ(store.changes().size(), 30U);
}

TEST(HistoryReferences, GarbageCollectionWaitsForTheHistory) {
    Store store({.revisions = 100});
    store.overwrite("key", 10);
    store.flush();
    EXPECT_FALSE(store.begin_collection());
    store.state->apply(store.logged(std::vector<Command>(100)), nullptr);
    store.collect();
    EXPECT_LT(store.file_bytes(), 1'100U);
}

TEST(HistoryReferences, AnOverwriteDoesNotReadTheOldValue) {
    Store store;
    store.overwrite("key", 1);
    store.flush();
    store.open();
    store.overwrite("key", 1);
    EXPECT_EQ(store.values().cache_meter().misses() + store.values().cache_meter().hits(), 0U);
    EXPECT_EQ(store.changes().size(), 2U);
}

TEST(HistoryReferences, ASnapshotAndItsReceiverHaveEachValueOnce) {
    Store from, to;
    for (int round = 0; round < 3; ++round)
        for (int key = 0; key < 30; ++key) from.overwrite(std::to_string(key), 1);
    from.flush();
    const auto snapshot = from.state->make_snapshot();
    const std::string bytes = snapshot->read(0, snapshot->size());
    const Values values = from.changes();
    for (const std::string& value : values) EXPECT_EQ(bytes.find(value), bytes.rfind(value));
    ASSERT_TRUE(install(to, bytes, snapshot->last()));
    EXPECT_EQ(to.changes(), values);
    EXPECT_EQ(to.referenced_bytes(), from.referenced_bytes());
    EXPECT_LT(to.file_bytes(), values.size() * values[0].size() * 105 / 100);
}

TEST(HistoryReferences, ASnapshotWithoutTheHistoryHasOnlyTheKeys) {
    Store from, to;
    const Values values = from.overwrite("key", 100);
    from.flush();
    to.write(testing::set("key", "old"));
    to.history().give_up(to.applied());
    const auto snapshot = from.state->make_snapshot({.with_history = false});
    const std::string bytes = snapshot->read(0, snapshot->size());
    EXPECT_EQ(bytes.find(values[50]), std::string::npos);
    ASSERT_TRUE(install(to, bytes, snapshot->last()));
    EXPECT_EQ(to.state->get("key").value().value.view(), values.back());
    EXPECT_EQ(to.history().first(to.applied()), to.applied());
    EXPECT_EQ(to.history().cut(), HistoryCut::disk);
}

class SnapshotOfHistory : public ::testing::TestWithParam<std::uint32_t> {};
INSTANTIATE_TEST_SUITE_P(Versions, SnapshotOfHistory,
                         ::testing::Values(kKnowsPackedValues - 1, kKnowsPackedValues));

TEST_P(SnapshotOfHistory, CarriesValuesThatTheNodeHasDroppedSince) {
    Store from({.revisions = 100}, GetParam()), to;
    const Values values = from.overwrite("key", 50);
    from.flush();
    const auto snapshot = from.state->make_snapshot();
    from.write(testing::erase("key"));
    from.state->apply(from.logged(std::vector<Command>(100)), nullptr);
    from.collect();

    std::string bytes;
    while (bytes.size() < snapshot->size()) bytes += snapshot->read(bytes.size(), 7'000);
    std::string damaged = bytes;
    damaged.back() = '?';
    EXPECT_FALSE(install(to, damaged, snapshot->last()));
    ASSERT_TRUE(install(to, bytes, snapshot->last()));
    EXPECT_EQ(to.changes(), values);
    to.open();
    EXPECT_EQ(to.changes(), values);
}

TEST(HistoryReferences, AStoppedNodeIsReadAndVerified) {
    Store store;
    const Values values = store.overwrite("key", 30);
    const std::string path = store.path() + "/state";
    store.flush();
    KvParts parts;
    const auto archive = std::move(KvArchive::open(path).value());
    ASSERT_TRUE(archive->load_parts(parts, /*with_history=*/true));
    EXPECT_EQ(Store::changes_in(parts.history.view({}, store.applied()), *archive), values);
    EXPECT_TRUE(archive->verify([](std::uint64_t) {}).empty());

    const std::string first = value_file_name(1);
    std::filesystem::resize_file(store.path() + "/" + first, 8'000);
    EXPECT_EQ(archive->verify([](std::uint64_t) {}).at(0).file, first);
    EXPECT_THROW(store.changes(), HistoryDamaged);
    std::filesystem::remove(store.path() + "/" + first);
    store.state.reset();
    KvRocksdbOptions options;
    options.values =
        std::make_shared<ValueFiles>(open_posix_value_disk(store.path(), nullptr), 0, 0);
    const auto reopened = std::move(KvRocksdb::open(path, options).value());
    EXPECT_EQ(reopened->damage(), "");
    EXPECT_EQ(reopened->history().take_damage().value().what(),
              "the history needs " + first + ", which is missing");
    EXPECT_EQ(reopened->get("key").value().value.view(), values.back());
}

}  // namespace history_references_test
}  // namespace raftbus
