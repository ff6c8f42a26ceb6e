// SPDX-License-Identifier: MPL-2.0
// Large revisions and many watchers: what is gathered and queued is bounded, and nothing is lost.
#include <gtest/gtest.h>

#include "actors/state_machine/watches/watch_registry.hpp"
#include "storage/kv/metadata/change_history.hpp"
#include "tests/testing/commands.hpp"
#include "tests/testing/replica.hpp"
#include "tests/testing/watch_scene.hpp"

namespace raftbus {
namespace watch_bounds_test {

using testing::Json;
using testing::Replica;

// A state and a registry whose bounds are 64 times and 8 times `piece_bytes`.
class Watched {
public:
    explicit Watched(std::uint64_t piece_bytes, const KvLayersOptions& options = {})
        : replica(options), registry_(piece_bytes) {
        registry_.use_history(replica->history(), [] { return Moment(std::chrono::hours(1)); });
    }

    void watch(std::uint64_t number, std::string_view prefix, LogIndex from = {},
               bool previous = false) {
        take(registry_.add({.watch = WatchNumber(number),
                            .key = SharedBytes::copy(prefix),
                            .prefix = true,
                            .from = from,
                            .previous = previous},
                           replica->applied().index, replica->outcome_notes().first()));
    }
    void run(std::vector<TransactionStep> steps) {
        replica->tell_changes_to(registry_.sink());
        replica.run(Transaction{.then = std::move(steps)});
        take(registry_.applied(replica->applied().index));
    }
    void read_the_past(std::size_t pieces = SIZE_MAX) {
        const LogIndex applied = replica->applied().index;
        for (; pieces > 0; --pieces) {
            const WatchRegistry::PastRequest* const request = registry_.begin_read(applied);
            if (!request) return;
            ++reads;
            take(registry_.read(read(*request, applied), applied));
        }
    }

    Replica replica;
    std::map<std::uint64_t, std::vector<Value>> told;  // the events of each watch
    std::map<std::uint64_t, std::string>
        ends;  // for each event '+' if its revision continues, else '.'
    std::map<std::uint64_t, LogIndex> compacted;
    std::uint64_t most_bytes = 0;  // of the events in one message
    std::size_t reads = 0;         // The number of pieces of the past.

private:
    HistoryPiece read(const WatchRegistry::PastRequest& request, LogIndex applied) {
        const LogIndex from = request.from.revision;
        if (request.source == PastSource::history)
            return read_piece(replica->history().view(from, applied), *replica->segments(),
                              request.from, 1, request.wanted);
        LogRead log{StorageNumber(1), LogIndex(1), applied, {}};
        for (const Batch& batch : replica.log)
            if (batch.header.last() >= from) log.batches.push_back(batch);
        return registry_.piece_from(log, replica->outcome_notes(), applied);
    }
    void take(const WatchRegistry::News& news) {
        const std::vector<WatchEvent>& events = news.events.events;
        std::uint64_t bytes = 0;
        for (const WatchEvent& event : events) bytes += event.pairs.size();
        most_bytes = std::max(most_bytes, bytes);
        for (const WatchShare& share : news.events.shares) {
            for (std::size_t i = 0; i < share.events.size(); ++i) {
                const WatchEvent& event = events.at(share.events[i]);
                const bool more = i + 1 < share.events.size()
                                      ? events.at(share.events[i + 1]).revision == event.revision
                                      : share.more;
                const std::string head = event.previous ? "\x85" : "\x84";
                told[share.watch.value].push_back(
                    unpack(head + std::string(event.pairs.view())).value());
                ends[share.watch.value] += more ? '+' : '.';
            }
            if (share.past) registry_.go_on(share.watch);
        }
        for (const WatchEnded& ended : news.ended) compacted[ended.watch.value] = ended.first;
    }

    WatchRegistry registry_;
};

TransactionStep append(std::string_view key) {
    return {.kind = StepKind::append, .key = key, .value = "+", .limit = 1 << 20};
}

TEST(WatchBounds, ARangeDeleteArrivesWholeInBoundedPieces) {
    Watched store(500);
    for (int i = 0; i < 3'000; ++i)
        store.replica.run(testing::set("k/" + std::to_string(i) + std::string(60, 'x'), ""));
    store.watch(1, "k/");
    store.watch(2, "k/0");
    store.watch(3, "k/999");
    store.run({{.kind = StepKind::erase_range, .key = "k/"}});
    store.read_the_past();
    store.run({{StepKind::set, "k/0"}});
    EXPECT_EQ(store.ends[1], std::string(2'999, '+') + "..");
    EXPECT_EQ(store.ends[2], "..");
    EXPECT_EQ(store.ends[3], ".");
    EXPECT_LT(store.most_bytes, 64U * 500);
}

TEST(WatchBounds, ARevisionThatLeavesTheHistoryContinuesFromTheLog) {
    Watched store(500, {.history = {.revisions = 100}});
    for (int i = 1'000; i < 3'000; ++i)
        store.replica.run(testing::set("k/" + std::to_string(i), ""));
    store.run({{.kind = StepKind::erase_range, .key = "k/"}});
    store.watch(1, "k/", store.replica->applied().index);
    store.read_the_past(/*pieces=*/3);
    ASSERT_FALSE(store.told[1].empty());
    store.replica->history().begin_at(store.replica->applied().index);
    store.read_the_past();
    ASSERT_EQ(store.ends[1], std::string(1'999, '+') + ".");
    for (std::size_t i = 0; i < 2'000; ++i)
        ASSERT_EQ(store.told[1][i]["key"].text(), "k/" + std::to_string(1'000 + i));
}

// The history has only the pinned keys, so its offsets differ from those of the log.
TEST(WatchBounds, ARevisionThatLosesItsPinContinuesFromTheLog) {
    Watched store(500);
    for (int i = 1'000; i < 3'000; ++i)
        store.replica.run(testing::set("k/" + std::to_string(i), ""));
    KvHistory& history = store.replica->history();
    history.pin(KeyInterval::of_prefix("k/2"), store.replica->applied().index,
                Moment(std::chrono::hours(1)));
    store.run({{.kind = StepKind::erase_range, .key = "k/"}});
    store.watch(1, "k/2", store.replica->applied().index);
    store.read_the_past(/*pieces=*/3);
    ASSERT_FALSE(store.told[1].empty());
    history.begin_at(store.replica->applied().index);
    store.read_the_past();
    ASSERT_EQ(store.ends[1], std::string(999, '+') + ".");
    for (std::size_t i = 0; i < 1'000; ++i)
        ASSERT_EQ(store.told[1][i]["key"].text(), "k/" + std::to_string(2'000 + i));
}

// The parameter is the length of the history.
class WatchThatFallsBehind : public ::testing::TestWithParam<std::uint64_t> {};
INSTANTIATE_TEST_SUITE_P(History, WatchThatFallsBehind, ::testing::Values(0, 1, 1'000));

TEST_P(WatchThatFallsBehind, OutlivesACompactionAndTheLog) {
    Watched store(100, {.history = {.revisions = GetParam()}});
    for (int i = 1'000; i < 2'000; ++i)
        store.replica.run(testing::set("k/" + std::to_string(i), ""));
    store.watch(1, "k/");
    store.run({{.kind = StepKind::erase_range, .key = "k/"}});
    store.replica.run(testing::set("other", ""));
    store.replica.run(testing::encoded(commands::CompactHistory{store.replica.next().value}));
    store.replica->log_begins_at(store.replica.next());
    store.read_the_past();
    EXPECT_TRUE(store.compacted.empty());
    EXPECT_EQ(store.ends[1], std::string(999, '+') + ".");
}

TEST(WatchBounds, PreviousValuesComeFromTheHistoryWhereTheLogOverlapsIt) {
    Watched store(kPastPieceBytes);
    store.replica.run(testing::set("k", "old"));
    const LogIndex from = store.replica.next();
    store.replica.run(testing::encoded(commands::ChangeSetting{"history-revisions", 100}));
    store.replica.run(testing::set("k", "new"));
    store.watch(1, "k", from, /*previous=*/true);
    store.read_the_past();
    EXPECT_EQ(store.told[1].at(0)["previous"]["value"].text(), "old");
}

TEST(WatchBounds, AResumedWatchReadsOnlyThePagesWithItsKeys) {
    Replica replica;
    replica.run(testing::encoded(commands::ChangeSetting{"history-revisions", 10'000}));
    const LogIndex from = replica.next();
    for (int i = 0; i < 2'000; ++i)
        replica.run(testing::set(i == 1'000 ? "quiet/key" : "busy/" + std::to_string(i),
                                 std::string(200, 'v')));
    const HistoryView view = replica->history().view(from, replica->applied().index);
    const auto pages_for = [&](const KeyInterval& keys) {
        std::size_t pages = 0;
        for (ChangePosition at{from}; at < view.end;) {
            const HistoryPiece piece =
                read_piece(view, *replica->segments(), at, 1 << 20, {{keys}});
            pages += piece.pages.size();
            at = piece.end;
        }
        return pages;
    };
    EXPECT_GT(pages_for(KeyInterval::of_prefix("busy/")), 4U);
    EXPECT_EQ(pages_for(KeyInterval::of_key("quiet/key")), 1U);
    EXPECT_EQ(pages_for(KeyInterval::of_prefix("quiet/")), 1U);
    EXPECT_EQ(pages_for(KeyInterval::of_key("absent")), 0U);
}

// Each piece has one page of the history.
class ResumedWatches : public ::testing::Test {
protected:
    ResumedWatches() {
        for (int i = 0; i < kChanges; ++i)
            store.replica.run(testing::set("k/" + std::to_string(i), std::string(500, 'v')));
        store.watch(1, "k/", first);
        store.read_the_past();
        pages = std::exchange(store.reads, 0);
    }

    static constexpr int kChanges = 1'000;
    Watched store{kPastPieceBytes, {.history = {.revisions = 10'000}}};
    const LogIndex first = store.replica.next();
    std::size_t pages = 0;
};

TEST_F(ResumedWatches, ALaterWatchReachesAnEarlierOneAndSharesItsReads) {
    store.watch(2, "k/", first);
    store.read_the_past(5);
    store.watch(3, "k/", first);
    store.read_the_past();
    EXPECT_GT(pages, 20U);
    EXPECT_LE(store.reads, pages + 6);
    for (const std::uint64_t watch : {2, 3}) EXPECT_EQ(std::ssize(store.told[watch]), kChanges);
}

TEST_F(ResumedWatches, ASlowWatchDoesNotStarveAnother) {
    store.watch(2, "k/", first);
    store.watch(3, "k/", store.replica->applied().index);
    store.read_the_past(9);
    EXPECT_EQ(store.told[3].size(), 1U);
}

// The parameter is the length of the history. Without one, a pin keeps the previous values.
class WatchOfAppends : public ::testing::TestWithParam<std::uint64_t> {};
INSTANTIATE_TEST_SUITE_P(History, WatchOfAppends, ::testing::Values(0, 100));

TEST_P(WatchOfAppends, EachAppendOfATransactionHasItsValueAndItsPreviousValue) {
    Watched store(100, {.history = {.revisions = GetParam()}});
    store.replica.run(testing::set("journal", std::string(1'000, 'j')));
    const LogIndex applied = store.replica->applied().index;
    store.replica->history().pin({}, applied, Moment(std::chrono::hours(1)));
    store.watch(1, "journal", {}, /*previous=*/true);
    store.run(std::vector(50, append("journal")));
    store.read_the_past();
    ASSERT_EQ(store.ends[1], std::string(49, '+') + ".");
    for (std::size_t i = 0; i < 50; ++i) {
        EXPECT_EQ(store.told[1][i]["previous"]["value"].text().size(), 1'000 + i);
        EXPECT_EQ(store.told[1][i]["value"].text(),
                  std::string(1'000, 'j') + std::string(i + 1, '+'));
    }
    EXPECT_LT(store.most_bytes, 10'000U);
}

TEST(WatchBounds, DroppedResultsOfAppendsEndOnlyTheWatchesOfTheirKeys) {
    Watched store(kPastPieceBytes,
                  {.outcome_notes = {.bytes_max = 2'000, .appended_bytes_max = 3'000}});
    for (const char* key : {"first", "second"}) {
        store.run({{StepKind::set, key, std::string(1'000, 'j')}});
        store.run(std::vector(20, append(key)));
    }
    store.replica.flush();
    store.watch(1, "first", LogIndex(2));
    store.watch(2, "second", LogIndex(2));
    store.read_the_past();
    EXPECT_EQ(store.compacted[1], LogIndex(4));
    EXPECT_EQ(store.told[2].size(), 21U);
}

TEST(WatchBounds, ResultsOfAppendsSurviveARestart) {
    Replica replica;
    replica.run(testing::set("journal", std::string(1'000, 'j')));
    std::vector<std::size_t> sizes;
    ChangeSinkOf sink([&](const Change& change) { sizes.push_back(change.value.size()); });
    for (int i = 0; i < 2; ++i) {
        replica.run(Transaction{.then = {append("journal"), append("journal")}});
        replica.restart();
    }
    for (const Batch& batch : replica.log) tell_changes(batch, replica->outcome_notes(), sink);
    EXPECT_EQ(sizes, (std::vector<std::size_t>{1'000, 1'001, 1'002, 1'003, 1'004}));
}

// Four events of 20,000 bytes at revision 6.
WatchEvents large_revision(const std::vector<std::uint64_t>& watches) {
    WatchEvents events{std::vector(4, testing::event(6, std::string(20'000, 'x'))), {}};
    for (const std::uint64_t watch : watches)
        events.shares.push_back({WatchNumber(watch), {0, 1, 2, 3}, LogIndex(6)});
    return events;
}

TEST(WatchBounds, AClientIsLeftBehindInsideARevisionAndContinuesThere) {
    GatewayOptions options;
    options.streams.client_bytes_max = 30'000;
    testing::WatchScene node(options);
    node.ask(testing::watch(1, "k"));
    node.begin(node.sent<Watch>().watch.value, 5);
    node.drain();
    node.state(large_revision({1}));
    std::vector<Json> events = node.drain();
    EXPECT_EQ(events.size(), 2U);
    const auto again = node.sent<Watch>();
    EXPECT_EQ(again.from, LogIndex(6));
    node.state(Watching{again.watch, LogIndex(5)});
    node.state(large_revision({again.watch.value}));
    for (const Json& event : node.drain()) events.push_back(event);
    ASSERT_EQ(events.size(), 4U);
    for (std::size_t i = 0; i < 4; ++i) {
        EXPECT_EQ(events[i]["part"], i);
        EXPECT_EQ(events[i].contains("more"), i < 3);
    }
}

TEST(WatchBounds, AClientWithoutAQueueWaitsForTheLimitOfAll) {
    GatewayOptions options;
    options.streams.bytes_max = 70'000;
    testing::WatchScene node(options);
    for (const char* client : {"first", "second"}) {
        node.ask_all({testing::watch(1, "k")}, client);
        node.begin(node.sent<Watch>().watch.value, 5);
        node.drain(client);
    }
    node.state(large_revision({1, 2}));
    EXPECT_EQ(node.streamed("second").size(), 0U);
    EXPECT_EQ(node.count<Watch>(), 0U);
    node.taken();
    EXPECT_EQ(node.sent<Watch>().from, LogIndex(6));
}

}  // namespace watch_bounds_test
}  // namespace raftbus
