// SPDX-License-Identifier: MPL-2.0
// Large values stay where the log has written them: references, garbage, snapshots, damage.
#include <fcntl.h>
#include <gtest/gtest.h>

#include "base/os/posix_calls.hpp"
#include "base/random.hpp"
#include "storage/commands/transaction.hpp"
#include "storage/disk/direct_writes.hpp"
#include "storage/kv/records.hpp"
#include "storage/kv/rocksdb/archive.hpp"
#include "storage/log/recovery.hpp"
#include "tests/testing/value_store.hpp"

namespace raftbus {
namespace large_values_test {

using testing::erase;
using testing::large;
using testing::set;
using testing::ValueStore;

Status install(ValueStore& to, const std::string& bytes, EntryId last) {
    auto incoming = to.state->receive_snapshot();
    EXPECT_TRUE(incoming->append(bytes));
    Status done = to.state->begin_install(std::move(incoming), last)();
    to.state->end_install(done.ok());
    return done;
}

TEST(LargeValues, ASegmentOutlivesTheLogWhileSomethingInItIsLive) {
    ValueStore store;
    store.write(set("small", large('s', 99)));
    store.write(set("a", large('a', 100)));
    EXPECT_EQ(store.values().usage().live, 100U);
    store.flush();
    EXPECT_EQ(store.file_bytes(), ValueStore::kSegmentBytes);
    store.open();
    EXPECT_EQ(store.get("a"), large('a', 100));

    store.write(set("a", ""));
    EXPECT_EQ(store.values().usage().live, 0U) << "at once";
    store.values().files()->sweep();
    EXPECT_GT(store.file_bytes(), 0U) << "the last flush still names it";
    store.flush();
    EXPECT_EQ(store.file_bytes(), 0U);
    store.open();
    EXPECT_EQ(store.get("a"), "");
}

TEST(LargeValues, AFewFilesStayOpenUntilTheyAreRemoved) {
    ValueStore store;
    const auto open_value_files = [&] {
        std::size_t count = 0;
        std::error_code closed;
        for (const auto& fd : std::filesystem::directory_iterator("/proc/self/fd"))
            count += read_symlink(fd.path(), closed).string().starts_with(store.path() + "/val-");
        return count;
    };
    for (const char* key : {"a", "b", "c"}) {
        store.write(set(key, large(*key)));
        store.flush();
    }
    store.open();
    for (const char* key : {"a", "b", "c"}) EXPECT_EQ(store.get(key), large(*key));
    EXPECT_EQ(open_value_files(), ValueStore::kOpenFilesMax);

    for (const char* key : {"a", "b", "c"}) store.write(erase(key));
    store.flush();
    EXPECT_EQ(open_value_files(), 0U);
}

TEST(LargeValues, AStateWithThemHasAFormatThatOlderReleasesRefuse) {
    ValueStore store;
    store.write(set("a", large('a')));
    store.flush();
    EXPECT_EQ(kv::encode(KvArchive::open(store.path() + "/state").value()->progress())[0], 3);
}

TEST(LargeValues, AnArchiveVisitsThemInTheOrderOfTheKeysOrOnlyMeasuresThem) {
    ValueStore store;
    for (const char* key : {"b/z", "c", "b/x", "a"}) {
        store.write(set(key, large(std::string_view(key).back())));
        store.flush();
    }
    store.write(set("b/y", "small"));
    store.flush();
    const auto archive = std::move(KvArchive::open(store.path() + "/state").value());
    const auto visit = [&](LargeValueAccess access) {
        std::string text;
        const Status read = archive->each("b/", access, [&](auto key, const KvFound& found) {
            text += std::string(key) + "=" + std::string(found.value) + "+" +
                    std::to_string(found.unread) + " ";
            return true;
        });
        return read ? text : read.error().message;
    };
    EXPECT_EQ(visit(LargeValueAccess::read),
              "b/x=" + large('x') + "+0 b/y=small+0 b/z=" + large('z') + "+0 ");

    store.rot("b/z");
    EXPECT_EQ(visit(LargeValueAccess::size_only), "b/x=+1000 b/y=small+0 b/z=+1000 ");
    EXPECT_TRUE(visit(LargeValueAccess::read).contains("wrong checksum"));
}

TEST(LargeValues, AReferenceNamesTheEntryThatReplacedATruncatedOne) {
    ValueStore store;
    store.logged({set("a", large('x'))});
    store.state->apply(
        store.append(testing::batch_of(LogIndex(2), Term(2), {set("a", large('a'))})), nullptr);
    EXPECT_EQ(store.get("a"), large('a'));
    store.open();
    EXPECT_EQ(store.get("a"), large('a'));
}

TEST(LargeValues, AFullIndexLeavesFurtherKeysToTheTables) {
    ValueStore store;
    store.options.index_bytes_max = 1;
    store.open();
    for (const char* key : {"a", "b", "a"}) store.write(set(key, large(*key)));
    EXPECT_EQ(store.values().index().size(), 1U);
    EXPECT_EQ(store.get("b"), large('b'));
}

TEST(LargeValues, TheCacheHoldsTheNewestAndNoMore) {
    ValueStore store;
    store.options.cache_bytes = 2'500;
    store.open();
    for (const char* key : {"a", "b", "c"}) store.write(set(key, large(*key)));
    Work work;
    EXPECT_EQ(store.state->get_some("b", work)->value.view(), large('b'));
    EXPECT_EQ(store.values().wanted(), 0U);
    store.state->get_some("a", work);
    EXPECT_EQ(store.values().wanted(), 1U);
}

// The cache of batches has no room here, so only the cache of live values can answer.
struct LiveCache : ::testing::Test {
    LiveCache() {
        store.options.cache_grows = true;
        store.layers.record_cache_bytes = 64 << 20;
        store.open();
    }
    bool cached(std::string_view key) { return !store.values().on_disk_only(key); }

    ValueStore store;
};

TEST_F(LiveCache, KeepsWhatWasReadAndFollowsItsKey) {
    for (const char* key : {"read", "unread"}) store.write(set(key, large('a')));
    EXPECT_EQ(store.values().cached_bytes(), 0U);
    store.get("read");
    const std::uint64_t one_value = store.values().cached_bytes();

    for (const char letter : {'b', 'c', 'd'})
        for (const char* key : {"read", "unread"}) store.write(set(key, large(letter)));
    EXPECT_TRUE(cached("read"));
    EXPECT_FALSE(cached("unread"));
    EXPECT_EQ(store.get("read"), large('d'));
    EXPECT_EQ(store.values().cached_bytes(), one_value);

    store.write(set("read", "small"));
    EXPECT_EQ(store.values().cached_bytes(), 0U);
}

TEST_F(LiveCache, KeepsAValueThatACollectionMoves) {
    for (int i = 0; i < 40; ++i) store.write(set(std::to_string(i), large(char('A' + i))));
    store.get("3");
    for (int i = 0; i < 40; ++i)
        if (i != 3) store.write(erase(std::to_string(i)));
    const ValuePlace before = store.values().index().find("3")->place;
    store.collect();
    ASSERT_NE(store.values().index().find("3")->place, before);
    EXPECT_TRUE(cached("3"));
    EXPECT_EQ(store.get("3"), large('D'));
}

TEST(LiveValueCache, FreesAbandonedValuesBeforeItEvictsOthers) {
    constexpr std::uint64_t kEntryBytes = 1 + LiveValueCache::kOverheadBytes;
    LiveValueCache cache;
    cache.resize(2 * kEntryBytes);
    for (const std::uint32_t offset : {1, 2}) cache.add({1, offset}, SharedBytes::copy("v"));
    cache.abandon({1, 2});
    EXPECT_FALSE(cache.find({1, 2}));
    EXPECT_TRUE(cache.has_room_for(1));
    cache.add({1, 3}, SharedBytes::copy("v"));
    EXPECT_TRUE(cache.find({1, 1}) && cache.find({1, 3}));
    EXPECT_FALSE(cache.has_room_for(1));
    cache.abandon({1, 1});
    cache.resize(0);
    EXPECT_TRUE(cache.empty());
}

TEST(LiveValueCache, EvictsInTurnAndStaysWithinItsCapacity) {
    constexpr std::uint64_t kEntryBytes = 1 + LiveValueCache::kOverheadBytes;
    LiveValueCache cache;
    cache.resize(2 * kEntryBytes);
    for (const std::uint32_t offset : {5, 6, 1, 2}) cache.add({1, offset}, SharedBytes::copy("v"));
    EXPECT_TRUE(cache.find({1, 1}) && cache.find({1, 2})) << "an old place is not evicted first";
    cache.add({1, 9}, SharedBytes::own(large('v')));
    EXPECT_FALSE(cache.find({1, 9}));
    EXPECT_EQ(cache.bytes(), 2 * kEntryBytes);
    cache.resize(0);
    EXPECT_TRUE(cache.empty());
}

TEST(LargeValues, ABatchWaitsOnceForTheValuesThatItTests) {
    ValueStore store;
    const std::string value = large('v');
    for (const char* key : {"a", "b"}) store.write(set(key, value));
    store.flush();
    store.options.cache_bytes = 1 << 20;
    store.open();
    const Batch batch =
        store.logged({testing::if_value(value, erase("a")), testing::if_value(value, erase("b"))});
    Work work;
    EXPECT_FALSE(store.state->apply_some(batch, nullptr, work));
    store.values().fetch_now();
    EXPECT_TRUE(store.state->apply_some(batch, nullptr, work));
    EXPECT_EQ(store.get("a") + store.get("b"), "--");
}

// Nodes may have different thresholds, and collect and restart at different times.
TEST(LargeValues, CommandsDoTheSameAsWithoutThem) {
    ValueStore with, without;
    without.options.threshold = 0;
    without.open();
    Random random(15);
    const auto some_key = [&] { return "k" + std::to_string(random.below(6)); };
    const auto some_value = [&] { return large("ab"[random.below(2)], random.below(3) * 150); };
    for (int step = 1; step <= 300; ++step) {
        const std::string key = some_key(), other = some_key(), value = some_value(),
                          old = some_value();
        const TransactionStep scan{.kind = StepKind::scan, .limit = 9, .keys_only = step % 2 == 0};
        std::string steps;
        append_transaction(steps, {9,
                                   random.below(900),
                                   {{.key = key, .value = old}},
                                   {{StepKind::set, other, value}, {StepKind::get, other}, scan},
                                   {{StepKind::get, key}, scan, {StepKind::get, other}}});
        const Command commands[] = {set(key, value), set(key, value), erase(key),
                                    testing::if_value(old, set(key, value)),
                                    testing::transaction(steps)};
        const Command& command = commands[random.below(std::size(commands))];
        ASSERT_EQ(with.write(command), without.write(command)) << step;
        if (step % 40 == 0) with.collect();
        if (step % 70 == 0) with.open();
        const ScanQuery query{.limit = 9, .bytes_max = random.below(2'000)};
        ASSERT_EQ(with.state->scan(query), without.state->scan(query)) << step;
    }
    EXPECT_EQ(with.state->digest(), without.state->digest());
}

TEST(Collection, GetsAllGarbageAlsoOfTheLastFile) {
    ValueStore store;
    for (int i = 0; i < 40; ++i) store.write(set(std::to_string(i), large('v')));
    for (int i = 0; i < 40; ++i)
        if (i % 4 != 3) store.write(erase(std::to_string(i)));
    store.collect();
    EXPECT_EQ(store.file_bytes(), 10'000U);
    store.open();
    for (int i = 3; i < 40; i += 4) EXPECT_EQ(store.get(std::to_string(i)), large('v'));
}

TEST(Collection, TakesTheFileWithTheMostGarbageFirst) {
    ValueStore store;
    store.write(set("fuller", large('f', 8'000)));
    store.flush();
    store.write(set("emptier", large('e', 5'000)));
    store.flush();
    EXPECT_EQ(store.begin_collection()->bytes(), 5'000U);
}

TEST(Collection, TakesALittleGarbageOnlyWhenTheLogHasNoRoom) {
    ValueStore store;
    store.write(set("a", large('a', 13'000)));
    store.flush();
    EXPECT_FALSE(store.begin_collection());
    store.values().need_room();
    EXPECT_TRUE(store.values().begin_collection());
}

TEST(Collection, LeavesRoomForTheFlushThatFreesItsFiles) {
    ValueStore store;
    store.write(set("a", large('a')));
    store.flush();
    store.values().table_holds(UINT64_MAX / 2);
    const auto round = store.begin_collection();
    round->copy();
    EXPECT_FALSE(store.values().end_collection(*round));
    EXPECT_TRUE(store.state->wants_flush());
}

TEST(Collection, LeavesKeysAloneThatChangeMeanwhile) {
    ValueStore store;
    for (const char* key : {"a", "b", "c"}) store.write(set(key, large(*key)));
    store.flush();
    const auto round = store.begin_collection();
    store.write(set("a", large('n')));
    store.write(erase("b"));
    round->copy();
    store.values().end_collection(*round);
    EXPECT_EQ(store.get("a") + store.get("b") + store.get("c"), large('n') + "-" + large('c'));
}

TEST(Collection, ACrashBeforeTheFlushLeavesOnlyACopyThatIsRemoved) {
    ValueStore store;
    store.write(set("a", large('a')));
    store.flush();
    const auto round = store.begin_collection();
    round->copy();
    store.values().end_collection(*round);
    store.values().files()->sweep();
    store.open();
    store.values().files()->sweep();
    EXPECT_EQ(store.file_bytes(), ValueStore::kSegmentBytes);
    EXPECT_EQ(store.get("a"), large('a'));
}

TEST(ValuesInSnapshots, ArePinnedAndArriveWithoutGarbage) {
    ValueStore from, to;
    for (const char* key : {"c", "a", "b", "a"}) from.write(set(key, large(*key, 3'000)));
    from.flush();
    auto snapshot = from.state->make_snapshot();
    for (const char* key : {"a", "b", "c"}) from.write(erase(key));
    from.collect();
    EXPECT_EQ(from.values().usage().pinned, ValueStore::kSegmentBytes);

    std::string bytes;
    while (bytes.size() < snapshot->size()) bytes += snapshot->read(bytes.size(), 700);
    ASSERT_TRUE(install(to, bytes, snapshot->last()));
    to.state->begin_flush()();  // as a collection asks for; the log has not restarted yet
    to.state->end_flush();
    to.open();
    EXPECT_EQ(to.file_bytes(), 9'000U);
    for (const char* key : {"a", "b", "c"}) EXPECT_EQ(to.get(key), large(*key, 3'000));
    snapshot.reset();
    from.flush();
    EXPECT_EQ(from.file_bytes(), 0U);
}

TEST(ValuesInSnapshots, OneThatChangedOnTheWayIsRefused) {
    ValueStore from, to;
    from.write(set("a", large('a')));
    from.flush();
    const auto snapshot = from.state->make_snapshot();
    std::string bytes = snapshot->read(0, snapshot->size());
    bytes.back() = '?';
    EXPECT_FALSE(install(to, bytes, snapshot->last()));
    to.flush();
    EXPECT_EQ(to.get("a"), "-");
    EXPECT_EQ(to.file_bytes(), 0U);
}

// A snapshot with two value files has arrived at a node that has a large value of its own.
struct ReceivedValues : ::testing::Test {
    ReceivedValues() {
        for (const char* key : {"a", "b", "c"}) from.write(set(key, large(*key, 3'000)));
        from.flush();
        snapshot = from.state->make_snapshot();
        to.write(set("old", large('o')));
        to.flush();
        receive();
    }
    void receive() {
        incoming = to.state->receive_snapshot();
        EXPECT_TRUE(incoming->append(snapshot->read(0, snapshot->size())));
    }
    std::string received_file(FileNumber number) const {
        return to.path() + "/state-incoming/" + value_file_name(number);
    }
    void damage_last_file() const {
        std::fstream file(received_file(1), std::ios::in | std::ios::out | std::ios::binary);
        EXPECT_TRUE(file.seekp(-1, std::ios::end).put('?'));
    }
    Status install() {
        Status done = to.state->begin_install(std::move(incoming), snapshot->last())();
        to.state->end_install(done.ok());
        return done;
    }
    void expect_new_state() {
        for (const char* key : {"a", "b", "c"}) EXPECT_EQ(to.get(key), large(*key, 3'000));
        EXPECT_EQ(to.get("old"), "-");
    }
    void expect_only_old_state() {
        to.values().files()->sweep();
        EXPECT_EQ(to.file_bytes(), ValueStore::kSegmentBytes);
        EXPECT_EQ(to.get("old"), large('o'));
        EXPECT_EQ(to.get("a"), "-");
    }

    ValueStore from{kKnowsPackedValues}, to{kKnowsPackedValues};
    std::shared_ptr<Snapshot> snapshot;
    std::unique_ptr<IncomingSnapshot> incoming;
};

TEST_F(ReceivedValues, AreNotWrittenAgain) {
    // The links keep the file system from giving the same inodes to new files.
    const testing::TempDirectory links;
    const std::string first = links.path() + "/first", last = links.path() + "/last";
    std::filesystem::create_hard_link(received_file(0), first);
    std::filesystem::create_hard_link(received_file(1), last);
    ASSERT_TRUE(install());
    EXPECT_TRUE(std::filesystem::equivalent(to.file_of("a"), first));
    EXPECT_TRUE(std::filesystem::equivalent(to.file_of("c"), last));
    to.open();
    expect_new_state();
    to.values().files()->sweep();
    EXPECT_EQ(to.file_bytes(),
              std::filesystem::file_size(first) + std::filesystem::file_size(last));
    EXPECT_EQ(to.values().usage().files, to.file_bytes());
}

TEST_F(ReceivedValues, ADamagedFileIsRefusedAndTheNextAttemptSucceeds) {
    damage_last_file();
    const Status refused = install();
    ASSERT_FALSE(refused);
    EXPECT_TRUE(refused.error().message.contains("wrong checksum")) << refused.error().message;
    expect_only_old_state();
    receive();
    ASSERT_TRUE(install());
    expect_new_state();
}

TEST_F(ReceivedValues, AShortenedFileIsRefused) {
    std::filesystem::resize_file(received_file(1), 1'000);
    EXPECT_FALSE(install());
    expect_only_old_state();
}

TEST_F(ReceivedValues, ARestartRemovesTheFilesOfAnAbandonedInstallation) {
    damage_last_file();
    ASSERT_FALSE(install());
    ASSERT_GT(to.file_bytes(), ValueStore::kSegmentBytes) << "the first file was adopted";
    to.open();
    expect_only_old_state();
}

TEST_F(ReceivedValues, LeaveTheFilesAloneThatABackupHasPinned) {
    ASSERT_TRUE(install());
    const auto backup = to.state->make_snapshot();
    const std::string pinned = to.file_of("a");
    receive();
    ASSERT_TRUE(install());
    to.values().files()->sweep();
    EXPECT_NE(to.file_of("a"), pinned);
    EXPECT_TRUE(backup->read(0, backup->size()).ends_with(large('c', 3'000)));
    expect_new_state();
}

TEST(AdoptedFile, IsCopiedFromAnotherFileSystem) {
    ValueStore store;
    const std::string bytes = large('a');
    std::string path = "/dev/shm/raftbus-test-XXXXXX";
    if (!posix::Fd(::mkstemp(path.data()))) GTEST_SKIP() << "/dev/shm is not writable";
    std::ofstream(path) << bytes;
    const FilePin pin = store.values().files()->adopt(path, bytes);
    EXPECT_FALSE(std::filesystem::remove(path)) << "the original is gone";
    ASSERT_TRUE(pin);
    std::string stored;
    std::ifstream(store.path() + "/" + value_file_name(pin->number)) >> stored;
    EXPECT_EQ(stored, bytes);
}

TEST(RottenValue, IsNamedAndNeitherServedNorCopiedNorSent) {
    ValueStore store;
    store.write(set("a", large('a')));
    store.flush();
    store.rot("a");
    const std::string damage = damage_in([&] { store.get("a"); });
    EXPECT_TRUE(damage.starts_with("the value of revision 2 is damaged: 1000 bytes")) << damage;
    EXPECT_THROW(store.begin_collection()->copy(), StateDamaged);
    EXPECT_THROW(store.state->make_snapshot()->read(0, 1 << 20), StateDamaged);
    const auto found =
        KvArchive::open(store.path() + "/state").value()->verify([](std::uint64_t) {});
    ASSERT_EQ(found.size(), 1U);
    EXPECT_EQ(found[0].file, "val-0000000000000001");
}

TEST(RottenValue, AMissingFileIsNamedAndTheOthersAreKept) {
    ValueStore store;
    for (const char* key : {"a", "b"}) {
        store.write(set(key, large(*key)));
        store.flush();
    }
    std::filesystem::remove(store.file_of("a"));
    store.open();
    EXPECT_EQ(store.state->damage(), "the state is damaged: val-0000000000000001 is missing");
    store.values().files()->sweep();
    EXPECT_EQ(store.file_bytes(), ValueStore::kSegmentBytes);
}

void write_sideloaded(ValueStore& store, const std::string& value) {
    const Batch batch =
        testing::batch_of(store.log->last().index.next(), Term(1), {set("k", value)});
    store.log->offer(store.log->sideload(batch.body));
    store.state->apply(store.append(batch), nullptr);
}

TEST(Sideloaded, AFileLivesWhileTheLogOrTheStateNeedsIt) {
    ValueStore store;
    write_sideloaded(store, large('a'));
    const std::string first = store.file_of("k");
    write_sideloaded(store, large('b'));
    store.open();
    store.state->begin_flush()();
    store.state->end_flush();
    store.values().files()->sweep();
    EXPECT_TRUE(store.log->read(LogIndex(2), 0).at(0).body.view().ends_with(large('a')));
    store.flush();
    EXPECT_FALSE(std::filesystem::exists(first));
    EXPECT_LT(store.file_bytes(), 1'100U) << "no segment is kept for it";
    EXPECT_EQ(store.get("k"), large('b'));
}

// The collector's timer runs only while large values are in use. An idle state machine does not
// notice when a body leaves the log, so the timer must already be running then.
TEST(Sideloaded, ABodyThatOnlyTheLogNeedsKeepsTheCollectorRunning) {
    ValueStore store;
    write_sideloaded(store, "small");
    ASSERT_EQ(store.values().index().size(), 0U);
    EXPECT_TRUE(store.values().in_use());
    store.flush();
    EXPECT_EQ(store.file_bytes(), 0U);
    EXPECT_FALSE(store.values().in_use());
}

TEST(Sideloaded, OneWhoseEntryNeverComesIsRemoved) {
    ValueStore store;
    const Batch other = testing::batch_of(LogIndex(2), Term(1), {set("k", large('x'))});
    store.log->offer(store.log->sideload(other.body));
    store.write(set("k", large('a')));
    store.open();
    store.values().files()->sweep();
    EXPECT_EQ(store.file_bytes(), 0U);
    EXPECT_EQ(store.get("k"), large('a'));
}

TEST(Sideloaded, DamageToOneIsDamageToTheLog) {
    ValueStore store;
    write_sideloaded(store, large('a'));
    const auto verdict = [&] { return judge_log(*store.disk, {}).error().message; };
    store.rot("k");
    EXPECT_THROW(store.log->read(LogIndex(2), 0), DiskFailed);
    EXPECT_NE(verdict().find("val-8000000000000000 is damaged"), std::string::npos);
    std::filesystem::remove(store.file_of("k"));
    EXPECT_NE(verdict().find("val-8000000000000000 is missing"), std::string::npos);
}

TEST(AlignedBody, IsWrittenFromWhereItIsAndReadLikeAnyOther) {
    const testing::TempDirectory directory;
    const std::string path = std::string(directory.path()) + "/file";
    const posix::Fd fd(::open(path.c_str(), O_RDWR | O_CREAT | O_CLOEXEC, 0600));
    std::string content(1 << 20, '\0');
    std::filesystem::resize_file(path, content.size());
    DirectWrites writes(fd.get());
    std::map<std::uint64_t, Batch> written;
    for (std::uint64_t at = kSegmentHeaderBytes; written.size() < 4;) {
        const Batch batch =
            testing::batch_of(LogIndex(at), Term(1), {set("k", large('a', 200'000))});
        RecordParts record = make_batch_record(batch);
        add_filler(record);
        align_body(record, at);
        finish_record(record, {}, at, at);
        const int error =
            writes.append(at, {record.head, batch.body.view(), record.padding()}, content.size());
        if (error == EINVAL && writes.copied() == 0)
            GTEST_SKIP() << "this file system has no direct writes";
        ASSERT_EQ(error, 0);
        written[std::exchange(at, at + record.bytes())] = batch;
    }
    EXPECT_LT(writes.copied(), written.size() * 4 * kDiskBlockBytes);
    std::ifstream(path).read(content.data(), static_cast<std::streamsize>(content.size()));
    for (const auto& [at, batch] : written) {
        const auto record = parse_record(std::string_view(content).substr(at), {}, at);
        const BatchView read = parse_batch(record.value().payload).value();
        EXPECT_EQ(read.header, batch.header);
        EXPECT_TRUE(read.body == batch.body.view());
    }
}

}  // namespace large_values_test
}  // namespace raftbus
