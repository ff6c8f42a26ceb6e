// SPDX-License-Identifier: MPL-2.0
// The state machine leaves the look-ups of keys that are not in memory to reader threads.
#include <gtest/gtest.h>

#include "actors/state_machine/state_machine.hpp"
#include "sim/sim_base.hpp"
#include "storage/commands/transaction.hpp"
#include "tests/testing/commands.hpp"
#include "tests/testing/fake_context.hpp"

namespace raftbus {
namespace state_machine_lookups_test {

using testing::erase;
using testing::if_value;
using testing::set;
using Texts = std::vector<std::string>;

// The keys "a" and "b" are in a base that has no cache.
class StateMachineLookups : public ::testing::Test {
protected:
    explicit StateMachineLookups(const KvLayersOptions& options = {}) : state(base, options) {
        base->cached = [] { return false; };
        store({set("a", "1"), set("b", "2")});
        actor.start();
    }
    Batch next(const std::vector<Command>& commands) {
        const Batch batch = testing::batch_of(last.next(), Term(1), commands);
        last = batch.header.last();
        return batch;
    }
    void flush() {
        state.begin_flush()();
        ASSERT_TRUE(state.end_flush());
    }
    void store(const std::vector<Command>& commands) {
        state.apply(next(commands), nullptr);
        flush();
    }
    Texts store_many(std::size_t count, std::size_t bytes) {
        const std::string value(bytes, 'v');
        Texts keys;
        for (std::size_t i = 0; i < count; ++i) keys.push_back("k" + std::to_string(i));
        std::vector<Command> commands;
        for (const std::string& key : keys) commands.push_back(set(key, value));
        store(commands);
        return keys;
    }
    void give(const AnyMessage& message) {
        ASSERT_TRUE(actor.receive({.from = {NodeId(1), ActorName::gateway}}, message));
        actor.on_drained();
    }
    void write(const std::vector<Command>& commands) { give(Apply{{next(commands)}}); }
    void read(const Texts& keys) {
        number = number.next();
        ReadState read{number, {}, {}};
        for (const std::string& key : keys)
            read.queries.emplace_back(GetQuery{SharedBytes::copy(key)});
        give(read);
    }
    // Returns the answers since the last call. An absent key is "-".
    Texts answers() {
        Texts texts;
        for (const StateRead& read : node.take<StateRead>())
            for (const Answer& answer : read.answers) {
                if (const auto* get = std::get_if<GetAnswer>(&answer))
                    texts.emplace_back(get->item ? get->item->value.view() : "-");
                else if (std::holds_alternative<LaterAnswer>(answer))
                    texts.emplace_back("later");
                else
                    texts.emplace_back(std::holds_alternative<AskAgain>(answer) ? "again" : "none");
            }
        return texts;
    }
    // The oldest job reads the disk now, and ends later.
    void read_early() {
        std::exchange(node.jobs.front().second, [] {})();
    }
    void finish_jobs() {
        for (node.run(actor, {}); !node.jobs.empty(); node.run(actor, {})) node.finish_job(actor);
    }
    // Reads the keys with one query, and returns the values of the first page. The page is empty if
    // the read keeps waiting.
    Texts read_together(const Texts& keys, LogIndex as_of = {}) {
        KeysQuery query{.bytes_max = 4 << 20, .as_of = as_of};
        for (const std::string& key : keys) query.keys.push_back(SharedBytes::copy(key));
        give(ReadState{number = number.next(), {}, {query}});
        for (int job = 0; job < 1'000 && !node.jobs.empty(); ++job) {
            node.finish_job(actor);
            node.run(actor, {});
        }
        const std::vector<StateRead> replies = node.take<StateRead>();
        Texts values;
        if (const auto* page = std::get_if<ScanAnswer>(&replies.back().answers.at(0))) {
            EXPECT_EQ(page->more, page->items.size() < keys.size());
            for (const Item& item : page->items) values.emplace_back(item.value.view());
        }
        return values;
    }
    void expect_applied_after_lookups() {
        EXPECT_LT(state.applied().index, last);
        finish_jobs();
        EXPECT_EQ(state.applied().index, last);
        EXPECT_EQ(state.lookups().blocking(), 0U);
    }

    const std::shared_ptr<sim::SimBase> base = std::make_shared<sim::SimBase>();
    KvLayers state;
    testing::FakeContext node{{NodeId(1), ActorName::state_machine}};
    StateMachine actor{node, state};
    LogIndex last;
    ReadNumber number;
};

TEST_F(StateMachineLookups, WritesAndReadsFromMemoryPassAReadFromTheDisk) {
    read({"a"});
    write({set("c", "3")});
    read({"b", "c", "absent"});
    EXPECT_EQ(answers(), (Texts{"later", "later", "3", "later"}));
    std::ranges::reverse(node.jobs);
    finish_jobs();
    EXPECT_EQ(answers(), (Texts{"2", "-", "1"}));
    EXPECT_EQ(state.lookups().blocking(), 0U);
}

TEST_F(StateMachineLookups, WritesAndReadsFromMemoryPassAScanOfTheDisk) {
    give(ReadState{number = number.next(), {}, {KeyInterval().query()}});
    write(std::vector(kStateWorkMax / Work::kCommand + 100, set("c", "3")));  // It takes two turns.
    node.run(actor, {});
    read({"c"});
    EXPECT_EQ(answers(), Texts{"3"});
    finish_jobs();
    EXPECT_EQ(std::get<ScanAnswer>(node.take<StateRead>().at(0).answers.at(0)).items.size(), 3U);
}

TEST_F(StateMachineLookups, CachedKeysNeedNoJob) {
    const Texts keys = store_many(100, 1);
    base->cached = {};
    read(keys);
    write({if_value("1", set("a", "new"))});
    EXPECT_EQ(answers(), Texts(100, "v"));
    EXPECT_EQ(state.applied().index, last);
    EXPECT_TRUE(node.jobs.empty());
}

TEST_F(StateMachineLookups, AFlushOverridesWhatAJobHasRead) {
    read({"a", "b", "c"});
    answers();
    read_early();
    write({set("a", "new"), erase("b"), set("c", "3")});
    std::ranges::reverse(node.jobs);
    node.finish_job(actor);
    flush();
    finish_jobs();
    EXPECT_EQ(answers(), (Texts{"new", "-", "3"}));
}

TEST_F(StateMachineLookups, ALongValueIsLoadedAgainAfterItsFlush) {
    read({"a"});
    read_early();
    const std::string value(5'000, 'v');
    write({set("a", value)});
    flush();
    finish_jobs();
    EXPECT_EQ(answers(), (Texts{"later", "later", value}));
}

TEST_F(StateMachineLookups, AnInstallationWaitsForJobsAndDiscardsTheirRecords) {
    KvLayers other(std::make_shared<sim::SimBase>(), {});
    other.apply(testing::batch_of(LogIndex(1), Term(1), std::vector(3, set("a", "new"))), nullptr);
    other.begin_flush()();
    ASSERT_TRUE(other.end_flush());
    const auto snapshot = other.make_snapshot();
    Texts keys{"a"};  // The first jobs load this key, but leave others for later jobs.
    for (int i = 0; i < 1'100; ++i) keys.push_back(std::to_string(i));
    read(keys);
    const std::string bytes = snapshot->read(0, snapshot->size());
    const SnapshotName name{snapshot->last(), 3, snapshot->size()};
    give(WriteSnapshot{name, 0, crc32c(bytes), SharedBytes::copy(bytes)});
    give(InstallState{name});
    EXPECT_EQ(node.jobs.size(), state_job::kReadLookups.count + 1) << "and one for the piece";
    finish_jobs();
    EXPECT_TRUE(node.take<StateInstalled>().at(0).installed);
    EXPECT_EQ(std::ranges::count(answers(), "new"), 1);
}

TEST_F(StateMachineLookups, ReadsPassABatchThatWaitsForItsKeys) {
    write({set("c", "3"), if_value("1", set("a", "new"))});
    read({"b"});
    std::ranges::reverse(node.jobs);
    node.finish_job(actor);
    EXPECT_EQ(answers(), (Texts{"later", "2"}));
    expect_applied_after_lookups();
    EXPECT_EQ(state.get("a")->value.view(), "new");
}

TEST_F(StateMachineLookups, ALongQueueOfWritesDoesNotStarveALoadedRead) {
    read({"a"});
    answers();
    Apply apply;
    for (int i = 0; i < 4; ++i) apply.batches.push_back(next(std::vector(7'001, set("c", "3"))));
    give(apply);
    node.finish_job(actor);
    finish_jobs();
    EXPECT_LT(node.take<StateRead>().at(0).applied, last);
}

TEST_F(StateMachineLookups, BusyReaderThreadsDoNotDelayAWrite) {
    for (int i = 0; i < 20; ++i) read({"b"});
    EXPECT_EQ(std::exchange(node.jobs, {}).size(), state_job::kReadLookups.count);
    write({erase("a")});
    expect_applied_after_lookups();
}

TEST_F(StateMachineLookups, TheKeysOfATransactionAreLoadedFirst) {
    Transaction steps{.items_max = 10, .bytes_max = 100};
    steps.then = {{.kind = StepKind::get, .key = "a"}, {.kind = StepKind::erase, .key = "b"}};
    std::string packed;
    append_transaction(packed, steps);
    write({set("c", "3"), testing::transaction(packed)});
    expect_applied_after_lookups();
}

TEST_F(StateMachineLookups, ExpiringKeysAreLoadedFirst) {
    store({testing::ttl(1, set("c", "3"))});
    Batch batch = next({set("d", "4")});
    batch.header.time = WallTime(1'000'000);
    give(Apply{{batch}});
    expect_applied_after_lookups();
    EXPECT_FALSE(state.get("c"));
}

class StateMachineLookupsWithHistory : public StateMachineLookups {
protected:
    StateMachineLookupsWithHistory() : StateMachineLookups({.history = {.revisions = 100}}) {}
};

TEST_F(StateMachineLookupsWithHistory, TheOldValueOfAPlainSetIsLoadedFirst) {
    const std::uint64_t blocking = state.lookups().blocking();
    write({set("a", "new")});
    EXPECT_LT(state.applied().index, last);
    finish_jobs();
    EXPECT_EQ(state.applied().index, last);
    EXPECT_EQ(state.lookups().blocking(), blocking);
}

class StateMachineLookupsWithLongHistory : public StateMachineLookups {
protected:
    StateMachineLookupsWithLongHistory()
        : StateMachineLookups({.history = {.revisions = 100'000}}) {}
};

TEST_F(StateMachineLookupsWithLongHistory, SeveralKeysOfAPastRevisionAreLoadedTogether) {
    store({set("c", "3")});
    const LogIndex as_of = last;
    store(std::vector(5'000, set("other", "v")));  // A search of these changes needs a job.
    EXPECT_EQ(read_together({"a", "b", "c"}, as_of), (Texts{"1", "2", "3"}));
    EXPECT_EQ(read_together({"absent", "a", "b"}, as_of), (Texts{"", "1", "2"}));
}

TEST_F(StateMachineLookups, AQueryOfSeveralKeysIsAnsweredAsFarAsItsKeysWereLoaded) {
    // One round of jobs loads only a third of these values.
    for (Texts keys = store_many(200, 16 << 10); !keys.empty();) {
        const Texts values = read_together(keys);
        ASSERT_FALSE(values.empty());
        EXPECT_EQ(values, Texts(values.size(), std::string(16 << 10, 'v')));
        keys.erase(keys.begin(), keys.begin() + std::ssize(values));
    }
    EXPECT_EQ(state.lookups().blocking(), 0U);
}

TEST_F(StateMachineLookups, BatchesWhoseValuesExceedTheBoundAreLoadedInSeveralRounds) {
    Apply apply;
    for (const std::string& key : store_many(20, 1 << 20))
        apply.batches.push_back(next({erase(key)}));
    give(apply);
    expect_applied_after_lookups();
}

TEST_F(StateMachineLookups, LoadingPausesAtTheBoundOnMemory) {
    const Texts keys = store_many(60, 256 << 10);
    for (std::size_t i = 0; i < 40; ++i) read({keys[i]});
    answers();
    // A batch that is half done keeps all loaded values in memory.
    write(std::vector(20'000, set("c", "3")));
    std::size_t loaded = 0;
    for (; !node.jobs.empty(); ++loaded) {
        auto [id, work] = std::move(node.jobs.front());
        node.jobs.pop_front();
        work();
        actor.on_job_done(id);
    }
    EXPECT_LE(loaded, KeyReader::kBytesMax / (256 << 10) + state_job::kReadLookups.count);
    actor.on_drained();
    finish_jobs();
    EXPECT_EQ(std::ranges::count(answers(), std::string(256 << 10, 'v')), 40);
}

TEST_F(StateMachineLookups, ReadsWaitForRoomWhenTheirKeysFillTheReader) {
    Texts keys;
    for (int i = 0; i < 100; ++i) keys.push_back(std::string(30'000, 'k') + std::to_string(i));
    for (int i = 0; i < 5; ++i) read(keys);
    answers();
    finish_jobs();
    const Texts all = answers();
    EXPECT_EQ(std::ranges::count(all, "-"), 500);
    EXPECT_EQ(std::ranges::count(all, "later"), 300);
}

TEST_F(StateMachineLookups, ADroppedReadIsAnsweredOnceAndNotLoaded) {
    for (JobId i = 0; i <= state_job::kReadLookups.count; ++i) read({"a"});
    answers();
    give(DropRead{number});
    give(DropRead{number});
    EXPECT_EQ(answers(), Texts{"again"});
    finish_jobs();
    give(AskReport{});
    EXPECT_EQ(node.take<StateReport>().at(0).counts.background_lookups,
              state_job::kReadLookups.count);
}

TEST_F(StateMachineLookups, DamageThatAJobFindsFailsAllWaitingReads) {
    Random random(1);
    for (int i = 0; i < 50; ++i) base->rot(random);
    read({"a"});
    read({"absent"});
    answers();
    finish_jobs();
    EXPECT_EQ(answers(), (Texts{"none", "none"}));
    EXPECT_TRUE(actor.damage());
}

TEST_F(StateMachineLookups, AnEntryWhoseKeysDoNotArriveIsAStall) {
    const auto stall_in_report = [&] {
        give(AskReport{});
        return node.take<StateReport>().at(0).stalled;
    };
    write({if_value("1", set("a", "3"))});
    node.run(actor, (StallWatch::kLooksMax - 1) * StallWatch::kLookEvery);
    EXPECT_EQ(stall_in_report(), "");
    node.run(actor, StallWatch::kLookEvery);
    EXPECT_EQ(stall_in_report(), "entry 3 waits for its keys to be read from the disk");
    EXPECT_TRUE(node.take<StateJudged>().at(0).stalled);
    finish_jobs();
    EXPECT_EQ(stall_in_report(), "");
    node.run(actor, StallWatch::kLookEvery);
    EXPECT_FALSE(node.take<StateJudged>().at(0).stalled);
}

}  // namespace state_machine_lookups_test
}  // namespace raftbus
