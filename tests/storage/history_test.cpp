// SPDX-License-Identifier: MPL-2.0
// The history on disk: its reads against a model, its limits, crashes, and its files.
#include <gtest/gtest.h>
#include <poll.h>

#include <filesystem>

#include "base/random.hpp"
#include "storage/kv/rocksdb/compressibility.hpp"
#include "tests/storage/kv_subject.hpp"
#include "tests/testing/commands.hpp"
#include "tests/testing/past_reads.hpp"
#include "tests/testing/replica.hpp"

namespace raftbus {
namespace history_test {

using namespace std::chrono_literals;
using testing::finish_read;
using Texts = std::vector<std::string>;

std::string text_of(std::string_view key, std::string_view value, std::uint64_t revision) {
    return std::string(key) + "=" + std::string(value) + "@" + std::to_string(revision);
}

// A state that can crash and replay its log, and all changes that it has reported.
class Store : private ChangeSink {
public:
    struct Noted {
        std::string key;
        std::optional<std::string> value;
        std::uint64_t revision = 0;
    };

    explicit Store(const HistoryLimits& limits, std::uint64_t segment_bytes = 400)
        : options_{.history = limits, .segment_bytes = segment_bytes} {
        Configuration configuration =
            configuration_of({{NodeId(1), true, "tcp://127.0.0.1:1", ""}});
        configuration.version = kVersions.newest;
        Batch batch = testing::no_op_batch(LogIndex(1), Term(1));
        batch.header.kind = BatchKind::config;
        batch.body = SharedBytes::own(encode_configuration(configuration));
        log_.push_back(batch);
        crash();
    }

    // Each turn has so little work that segments also end inside a revision.
    LogIndex run(const Command& command) {
        Batch batch = testing::batch_of(applied().next(), Term(1), {command});
        batch.header.time = time;
        state_->tell_changes_to(this);
        apply(log_.emplace_back(batch));
        state_->tell_changes_to(nullptr);
        return applied();
    }
    LogIndex run(const Transaction& steps) {
        std::string packed;
        append_transaction(packed, steps);
        return run(testing::transaction(packed));
    }
    LogIndex set(std::string_view key, std::string_view value = "value") {
        return run(testing::set(key, value));
    }
    void fill(int changes) {
        for (int i = 0; i < changes; ++i) set(std::to_string(i % 20));
    }
    void flush() {
        state_->begin_flush()();
        state_->end_flush();
    }
    void crash() {
        state_.emplace(base, options_);
        for (const Batch& batch : log_)
            if (batch.header.first > applied()) apply(batch);
    }

    LogIndex applied() const { return state_->applied().index; }
    KvHistory& history() { return state_->history(); }
    LogIndex first() { return history().first(applied()); }
    KvState& operator*() { return *state_; }
    std::size_t blocks() const {
        std::size_t count = 0;
        base->each_note('H', [&](std::string_view, std::string_view) { ++count; });
        return count;
    }

    std::function<bool()> has_space = [] { return true; };
    const std::shared_ptr<sim::SimBase> base =
        std::make_shared<sim::SimBase>([] { return true; }, [this] { return has_space(); });
    std::vector<Noted> changes;
    WallTime time{1'000'000};
    std::uint64_t most_memory = 0;

private:
    void on_change(const Change& change) override {
        changes.push_back({std::string(change.key), {}, change.revision});
        if (change.event == KeyEvent::set) changes.back().value = change.value;
    }
    void apply(const Batch& batch) {
        for (bool done = false; !done; testing::write_history(*state_)) {
            Work work(100);
            done = state_->apply_some(batch, nullptr, work);
            most_memory = std::max(most_memory, history().log().memory_bytes());
        }
    }

    const KvLayersOptions options_;
    std::optional<KvLayers> state_;
    std::vector<Batch> log_;
};

// ---- the store's revision

class VersionedStore : public Store {
public:
    explicit VersionedStore(const HistoryLimits& limits) : Store(limits) {
        run(testing::encoded(commands::ChangeSetting{"key-versions", 1}));
    }
    const LastChange& last_change() { return (**this).parts().last_change; }
    LogIndex revision() { return LogIndex(last_change().revision().value); }
    void idle(int entries) {
        for (int i = 0; i < entries; ++i) run(Command{CommandKind::erase, "absent"});
        time = WallTime(time.value + 1'000'000);
    }
};

TEST(StoreRevisions, stay_readable_without_a_history_and_across_a_restart) {
    VersionedStore store(HistoryLimits{});
    const LogIndex written = store.set("key");
    store.idle(3);
    store.flush();
    store.crash();
    EXPECT_EQ(store.revision(), written);
    EXPECT_EQ(store.last_change().count(), 1U);
    EXPECT_EQ(store.first(), written);
}

TEST(StoreRevisions, follow_a_compaction_that_passes_the_last_change) {
    VersionedStore store({.revisions = 100});
    const LogIndex floor = store.set("key") + 2;
    store.idle(3);
    store.run(testing::encoded(commands::CompactHistory{floor.value}));
    EXPECT_EQ(store.revision(), floor);
    EXPECT_EQ(store.last_change().quiet_from(), floor);
}

TEST(StoreRevisions, outlast_a_pause_and_one_more_write) {
    VersionedStore store({.revisions = 5});
    const LogIndex first = store.set("key"), second = store.set("key");
    store.idle(20);
    EXPECT_LE(store.first(), first);
    store.set("key");
    EXPECT_EQ(store.first(), second);
    store.fill(200);
    EXPECT_GT(store.first(), second + 100);
}

TEST(StoreRevisions, are_kept_by_a_pin_on_the_applied_index) {
    VersionedStore store(HistoryLimits{});
    const LogIndex written = store.set("key");
    store.idle(3);
    store.history().pin({}, store.applied(), Moment() + 30s);
    store.set("key");
    EXPECT_EQ(store.first(), written);
}

// ---- reads

// Draws writes, and checks each kind of read against the changes while further writes happen.
class Model {
public:
    explicit Model(std::uint64_t seed)
        : random_(seed), store_({.revisions = 1'000'000}, 100 << random_.below(8)) {}

    void write() {
        const std::string from = some_key(), to = some_key();
        const std::string value(random_.below(30), static_cast<char>('a' + random_.below(26)));
        Texts keys(random_.below(4) == 0 ? random_.below(20) : 1);
        Transaction change;
        if (random_.below(6) == 0)
            change.then.push_back({.kind = StepKind::erase_range, .key = from, .end = to});
        for (std::string& key : keys)
            change.then.push_back({StepKind::set, key = some_key(), value});
        store_.run(change);
    }
    void disturb() {
        if (random_.below(8) == 0) store_.flush();
        if (random_.below(12) == 0) store_.crash();
    }

    void check_get() {
        const std::string key = some_key();
        GetQuery query{SharedBytes::copy(key), some_revision()};
        const auto item = std::get<GetAnswer>(finish(get_as_of, query)).item;
        EXPECT_EQ(item ? Texts{text_of(key, item->value.view(), item->revision)} : Texts(),
                  keys_at(query.as_of, KeyInterval::of_key(key)));
    }
    void check_range() {
        KeyInterval keys{random_.below(2) ? "" : some_key(), {}};
        if (random_.below(2)) keys.end = some_key();
        RangeQuery query{keys.query(), some_revision()};
        query.scan.reverse = random_.below(2);
        query.scan.limit = 1 + random_.below(12);
        query.scan.bytes_max = 10 << random_.below(10);
        Texts expected = keys_at(query.as_of, keys), found;
        if (query.scan.reverse) std::ranges::reverse(expected);

        RangeQuery count = query;
        count.counted = 0;
        count.scan.keys_only = true;
        EXPECT_EQ(std::get<CountAnswer>(finish(read_range, count)).count, expected.size());
        for (bool more = true; more;) {
            const auto page = std::get<ScanAnswer>(finish(read_range, query));
            EXPECT_LE(page.items.size(), query.scan.limit);
            for (const Item& item : page.items)
                found.push_back(text_of(item.key.view(), item.value.view(), item.revision));
            more = page.more;
        }
        EXPECT_EQ(found, expected);
    }
    void check_versions() {
        const std::string key = some_key();
        HistoryQuery query{SharedBytes::copy(key), 1 + random_.below(9), 1'000, some_revision(), 0};
        Texts expected, found;
        for (const Store::Noted& change : store_.changes)
            if (change.key == key && change.revision <= query.as_of.value)
                expected.insert(expected.begin(),
                                text_of(key, change.value.value_or(""), change.revision));
        for (bool more = true; more; query.offset = found.size()) {
            const auto page = std::get<HistoryAnswer>(finish(history_of, query));
            for (const KeyVersion& version : page.versions)
                found.push_back(text_of(key, version.value.view(), version.revision));
            more = page.more;
        }
        EXPECT_EQ(found, expected);
    }
    void check_pieces() {
        const LogIndex from = some_revision();
        Texts expected, found;
        for (const Store::Noted& change : store_.changes)
            if (change.revision >= from.value)
                expected.push_back(text_of(change.key, change.value.value_or(""), change.revision));
        const HistoryView view = store_.history().view(from, store_.applied());
        for (ChangePosition at{from}; at < view.end;) {
            std::uint64_t left = 1 + random_.below(30);
            at = read_piece(view, *store_.base, at, 1 + random_.below(500))
                     .each(at, [&](const ChangeRecord& change, const ChangePosition&) {
                         if (left-- == 0) return false;
                         found.push_back(text_of(change.key, *change.value, change.revision));
                         return true;
                     });
        }
        EXPECT_EQ(found, expected);
    }

private:
    // The long keys give the index of a segment several levels.
    std::string some_key() {
        const std::uint64_t number = 100 + random_.below(40);
        return std::to_string(number) + std::string(number % 4 == 0 ? 3'000 : 0, 'k');
    }
    LogIndex some_revision() { return LogIndex(1 + random_.below(store_.applied().value)); }
    template <class Read, class Query>
    Answer finish(Read read, Query& query) {
        std::uint64_t writes = random_.below(2);
        return finish_read(read, *store_, query, 1 + random_.below(200), [&] {
            if (random_.below(8) == 0 && std::exchange(writes, 0)) write();
        });
    }
    Texts keys_at(LogIndex revision, const KeyInterval& keys) const {
        std::map<std::string_view, const Store::Noted*> newest;
        for (const Store::Noted& change : store_.changes)
            if (change.revision <= revision.value && keys.contains(change.key))
                newest[change.key] = &change;
        Texts texts;
        for (const auto& [key, change] : newest)
            if (change->value) texts.push_back(text_of(key, *change->value, change->revision));
        return texts;
    }

    Random random_;
    Store store_;
};

class HistoryReads : public ::testing::TestWithParam<std::uint64_t> {};
INSTANTIATE_TEST_SUITE_P(Seeds, HistoryReads, ::testing::Range<std::uint64_t>(1, 9));

TEST_P(HistoryReads, MatchTheChangesUnderWritesFlushesAndCrashes) {
    Model model(GetParam());
    for (int round = 0; round < 12 && !HasFailure(); ++round) {
        for (int i = 0; i < 4; ++i) {
            model.write();
            model.disturb();
        }
        model.check_get();
        model.check_range();
        model.check_versions();
        model.check_pieces();
    }
}

TEST(HistoryIndex, FindsEveryKeyOfALargeSegmentInBothDirections) {
    Store store({.revisions = 1'000}, 1 << 20);
    Texts keys;
    for (int i = 100; i < 200; ++i) keys.push_back(std::to_string(i) + std::string(3'000, 'k'));
    for (const std::string& key : keys) store.set(key);
    const LogIndex before = store.applied();
    store.run(Transaction{.then = {{.kind = StepKind::erase_range, .key = "1", .end = "2"}}});
    store.flush();
    for (const bool reverse : {false, true}) {
        RangeQuery query{KeyInterval().query(), before};
        query.scan.reverse = reverse;
        Texts found;
        const Answer answer = finish_read(read_range, *store, query);
        for (const Item& item : std::get<ScanAnswer>(answer).items)
            found.emplace_back(item.key.view());
        if (reverse) std::ranges::reverse(found);
        EXPECT_EQ(found, keys);
    }
}

TEST(HistoryIndex, CountsMoreChangedKeysThanOneSearchHolds) {
    constexpr std::uint64_t kKeys = ImageSearch::kImagesMax + 10;
    Store store({.revisions = 1'000'000}, 1 << 20);
    for (std::uint64_t i = 0; i < kKeys; ++i) store.set(std::to_string(i), "");
    RangeQuery query{KeyInterval().query(), store.applied().previous()};
    query.counted = 0;
    store.run(Transaction{.then = {{.kind = StepKind::erase_range, .key = "0", .end = "a"}}});
    EXPECT_EQ(std::get<CountAnswer>(finish_read(read_range, *store, query)).count, kKeys - 1);
}

// ---- limits

TEST(HistoryLimit, MemoryDoesNotGrowWithTheHistoryOrWithOneRevision) {
    Store store({.revisions = 1'000'000});
    for (int i = 0; i < 500; ++i) store.set(std::to_string(i));
    store.run(Transaction{.then = {{.kind = StepKind::erase_range, .key = "0", .end = "a"}}});
    EXPECT_EQ(store.first(), LogIndex());
    EXPECT_GT(store.history().log().bytes(), 30'000U);
    EXPECT_LT(store.most_memory, 1'200U);
}

TEST(HistoryLimit, OfTimeHoldsForSegmentsAndAfterARestart) {
    Store store({.time_ms = 100'000}, 100'000);
    std::vector<LogIndex> at_second;
    for (int second = 0; second < 150; ++second) {
        store.time = WallTime(1'000'000 * (1 + second));
        at_second.push_back(store.set("k"));
        if (second != 90) continue;
        store.flush();
        store.crash();
    }
    EXPECT_EQ(store.first(), at_second[48]);
    EXPECT_EQ(store.history().cut(), HistoryCut::none);
}

TEST(HistoryLimit, OfBytesSaysWhenItOverrulesTheOthers) {
    Store store({.revisions = 200, .bytes = 4'000});
    store.fill(50);
    EXPECT_EQ(store.history().cut(), HistoryCut::none);
    store.fill(150);
    EXPECT_LE(store.history().log().bytes(), 4'000U);
    EXPECT_GT(store.history().log().bytes(), 3'000U);
    store.flush();
    store.crash();
    EXPECT_EQ(store.history().cut(), HistoryCut::bytes);
    for (int i = 0; i < 200; ++i) store.run(Command{});
    EXPECT_EQ(store.history().cut(), HistoryCut::none);
    EXPECT_EQ(store.blocks(), 0U);
}

TEST(HistoryLimit, OfBytesAloneIsReportedAsTheNormalState) {
    Store store({.bytes = 4'000});
    store.fill(200);
    EXPECT_GT(store.first(), LogIndex(50));
    EXPECT_EQ(store.history().cut(), HistoryCut::only_limit);
}

TEST(HistoryLimit, OfBytesBecomesTheNormalStateOnceTheOtherLimitsAreRemoved) {
    Store store({.revisions = 200, .bytes = 4'000});
    store.fill(200);
    ASSERT_EQ(store.history().cut(), HistoryCut::bytes);
    store.run(testing::encoded(commands::ChangeSetting{"history-revisions", 0}));
    EXPECT_EQ(store.history().cut(), HistoryCut::only_limit);
}

TEST(HistoryLimit, WaitsForAReaderThatHoldsARevision) {
    Store store({.revisions = 10, .bytes = 1'000});
    const LogIndex held = store.set("k");
    store.history().pin({}, held, Moment(10s));
    store.fill(100);
    EXPECT_EQ(store.first(), held);
    store.history().release(Moment(20s));
    store.set("k");
    EXPECT_EQ(store.first().value, store.applied().value - 10);
}

TEST(HistoryLimit, OfSegmentsBoundsTheirHeaders) {
    Store store({.revisions = 1'000'000}, 1);
    store.fill(KvHistory::kSegmentsMax + 10);
    EXPECT_LE(store.history().log().segments(), KvHistory::kSegmentsMax + 1);
    EXPECT_EQ(store.history().cut(), HistoryCut::segments);
}

// ---- the disk

TEST(HistoryDisk, GivesUpOnlyAsManySegmentsAsTheSpaceRequires) {
    Store store({.revisions = 1'000'000});
    store.has_space = [&] { return store.blocks() < 40; };
    store.fill(300);
    EXPECT_EQ(store.history().cut(), HistoryCut::disk);
    EXPECT_GE(store.blocks(), 40U);
    GetQuery oldest{SharedBytes::copy("0"), store.first()};
    EXPECT_TRUE(std::get<GetAnswer>(finish_read(get_as_of, *store, oldest)).item);

    store.has_space = [] { return false; };
    store.history().check_space();
    testing::write_history(*store);
    EXPECT_EQ(store.blocks(), 0U);
    store.fill(300);
    EXPECT_LT(store.most_memory, 1'200U);
}

TEST(HistoryDisk, BeginsAfterTheSegmentsThatWereGivenUpBeforeACrash) {
    Store store({.revisions = 1'000'000});
    store.fill(100);
    store.flush();
    store.has_space = [&, most = store.blocks() / 2] { return store.blocks() < most; };
    store.history().check_space();
    testing::write_history(*store);
    const LogIndex first = store.first();
    EXPECT_GT(first, LogIndex(40));
    EXPECT_LT(first, LogIndex(80));
    store.crash();
    EXPECT_EQ(store.first(), first);
}

TEST(HistoryDisk, ReturnsItsSpaceWithoutACompaction) {
    testing::TempDirectory directory;
    const auto bytes_on_disk = [&] {
        std::uint64_t bytes = 0;
        for (const auto& file : std::filesystem::directory_iterator(directory.path())) {
            std::error_code deleted;
            const std::uint64_t size = file.file_size(deleted);
            if (!deleted && file.path().extension() == ".sst") bytes += size;
        }
        return bytes;
    };
    KvRocksdbOptions options;
    options.layers = {.history = {.revisions = 100}, .segment_bytes = 100'000};
    const auto state = std::move(KvRocksdb::open(directory.path(), options).value());
    Random random(1);
    for (int i = 0; i < 100; ++i) {
        std::string value(5'000, ' ');
        for (char& byte : value) byte = static_cast<char>(random.below(256));
        state->apply(testing::batch_of(LogIndex(i + 1), Term(1), {testing::set("k", value)}), {});
        testing::write_history(*state);
        if (i % 10 != 9) continue;
        state->begin_flush()();
        state->end_flush();
    }
    EXPECT_GT(bytes_on_disk(), 500'000U);
    state->apply(testing::batch_of(LogIndex(101), Term(1), std::vector<Command>(100)), nullptr);
    testing::write_history(*state);
    // RocksDB defers the deletion of files until its older background jobs have ended.
    for (int look = 0; look < 6'000 && bytes_on_disk() >= 100'000U; ++look) ::poll(nullptr, 0, 10);
    EXPECT_LT(bytes_on_disk(), 100'000U);
}

TEST(HistorySegments, OnlyRepetitiveBlocksAreWorthCompressing) {
    Random random(1);
    std::string noise(4 << 20, '\0'), text;
    for (char& byte : noise) byte = static_cast<char>(random.below(256));
    while (text.size() < noise.size())
        text += R"({"name":"web-)" + std::to_string(random.below(1'000'000)) + R"(","ready":true})";
    const auto blocks_of = [](std::string_view bytes) {
        std::vector<std::string_view> blocks;
        for (std::size_t at = 0; at < bytes.size(); at += 15'000)
            blocks.push_back(bytes.substr(at, 15'000));
        return blocks;
    };
    EXPECT_FALSE(worth_compressing(blocks_of(noise)));
    EXPECT_FALSE(worth_compressing(std::vector<std::string_view>{"", noise}));
    EXPECT_TRUE(worth_compressing(blocks_of(text)));
    EXPECT_TRUE(worth_compressing(blocks_of(noise + text)));
}

TEST(HistorySegments, TheIndexIsSortedByKeyAndThenByRevision) {
    testing::Replica replica({.history = {.revisions = 10'000}});
    Random random(1);
    std::set<std::pair<std::string, std::uint64_t>> expected;
    for (int i = 0; i < 2'000; ++i) {
        std::string key(1 + random.below(3) * 6, 'k');
        for (std::uint64_t left = random.below(5); left > 0; --left)
            key += std::array{'\0', 'k', '\xff'}.at(random.below(3));
        expected.emplace(key, replica.next().value);
        replica.run(testing::set(key, ""));
    }
    replica.flush();
    const HistoryView view = replica->history().view({}, replica->applied().index);
    ASSERT_EQ(view.segments.size(), 1U);
    const auto segments = replica->segments();
    SegmentReader reader(*segments, view.segments[0].end_page);
    for (const auto& [key, revision] : expected) {
        const IndexEntry found = reader.seek({key, revision}).next.value();
        ASSERT_EQ(std::pair(std::string(found.key), found.revision), std::pair(key, revision));
    }
}

}  // namespace history_test
}  // namespace raftbus
