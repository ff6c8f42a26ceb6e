// SPDX-License-Identifier: MPL-2.0
#include "actors/state_machine/state_machine.hpp"

#include <gtest/gtest.h>

#include "messages/protocol/value_codec.hpp"
#include "sim/sim_base.hpp"
#include "storage/commands/transaction.hpp"
#include "storage/kv/rocksdb/rocksdb_state.hpp"
#include "tests/testing/commands.hpp"
#include "tests/testing/fake_context.hpp"
#include "tests/testing/temp_directory.hpp"

namespace raftbus {
namespace state_machine_test {

using testing::erase;
using testing::if_revision;
using testing::set;

constexpr NodeId kSelf{1};
constexpr Address kReplicator{kSelf, ActorName::replicator};
constexpr Address kGateway{kSelf, ActorName::gateway};
constexpr Address kStateMachine{kSelf, ActorName::state_machine};

// Remembers for each answer the number of the request that caused it.
class Scene : public testing::FakeContext {
public:
    explicit Scene(KvState& state, EntryId log_end = {})
        : FakeContext(kStateMachine), actor(*this, state, log_end) {}

    void give(const AnyMessage& message, Address from) {
        Envelope envelope;
        envelope.from = from;
        envelope.to = kStateMachine;
        envelope.number = ++number;
        ASSERT_TRUE(actor.receive(envelope, message));
    }
    void apply(std::vector<Batch> batches) {
        give(Apply{std::move(batches)}, kReplicator);
        actor.on_drained();
    }
    // Asks for the key once `at` is applied. Returns the number of the message that asks.
    std::uint64_t read(std::uint64_t read, std::uint64_t at, std::string_view key) {
        give(ReadState{ReadNumber(read), LogIndex(at), {GetQuery{SharedBytes::copy(key)}}},
             kGateway);
        return number;
    }

    StateMachine actor;

protected:
    void post(Address to, AnyMessage&& message, const Cause& cause) override {
        if (message.is<StateRead>()) answered.push_back(cause.message.number);
        FakeContext::post(to, std::move(message), cause);
    }

public:
    std::uint64_t number = 0;
    std::vector<std::uint64_t> answered;
};

Batch from(NodeId origin, std::uint64_t proposal, Batch batch) {
    batch.header.origin = origin;
    batch.header.proposal = ProposalNumber(proposal);
    return batch;
}

// "read 7 at 3: v@2"
std::string to_line(const StateRead& read) {
    std::string line =
        "read " + std::to_string(read.read.value) + " at " + std::to_string(read.applied.value);
    for (const Answer& answer : read.answers) {
        const auto& item = std::get<GetAnswer>(answer).item;
        line +=
            ": " +
            (item ? std::string(item->value.view()) + "@" + std::to_string(item->revision) : "-");
    }
    return line;
}

class StateMachineTest : public ::testing::Test {
protected:
    std::vector<std::string> reads() {
        std::vector<std::string> lines;
        for (const StateRead& read : node.take<StateRead>()) lines.push_back(to_line(read));
        return lines;
    }
    KvLayers state{std::make_shared<sim::SimBase>(), {}};
    Scene node{state};
};

// An earlier life of the process may have shown everything that is in the log.
TEST_F(StateMachineTest, ShowsNothingOlderThanItsLogAfterARestart) {
    Scene restarted(state, {LogIndex(2), Term(3)});
    restarted.actor.start();
    restarted.read(1, 0, "a");
    restarted.give(Watch{WatchNumber(7), SharedBytes::copy("a"), false, {}}, kGateway);
    restarted.apply({testing::batch_of(LogIndex(1), Term(3), {set("a", "1")})});
    EXPECT_TRUE(restarted.take<StateRead>().empty());
    EXPECT_TRUE(restarted.take<Watching>().empty());

    restarted.apply({testing::batch_of(LogIndex(2), Term(3), {set("a", "2")})});
    const auto reads = restarted.take<StateRead>();
    ASSERT_EQ(reads.size(), 1U);
    EXPECT_EQ(to_line(reads[0]), "read 1 at 2: 2@2");
    const auto watching = restarted.take<Watching>();
    ASSERT_EQ(watching.size(), 1U);
    EXPECT_EQ(watching[0].after, LogIndex(2));
    restarted.read(2, 0, "a");
    EXPECT_EQ(restarted.take<StateRead>().size(), 1U);
}

// An end of the log that another leader truncates was never shown to a client.
TEST_F(StateMachineTest, DoesNotWaitForAnEndThatALaterTermTruncated) {
    Scene restarted(state, {LogIndex(9), Term(3)});
    restarted.read(1, 0, "a");
    restarted.apply({testing::batch_of(LogIndex(1), Term(2), {set("a", "1")})});
    EXPECT_TRUE(restarted.take<StateRead>().empty());
    restarted.apply({testing::no_op_batch(LogIndex(2), Term(4))});
    ASSERT_EQ(restarted.take<StateRead>().size(), 1U);
}

TEST_F(StateMachineTest, AnUnwatchedWatchDoesNotBeginAfterARestart) {
    Scene restarted(state, {LogIndex(1), Term(3)});
    restarted.give(Watch{WatchNumber(7), SharedBytes::copy("a"), false, {}}, kGateway);
    restarted.give(Unwatch{WatchNumber(7)}, kGateway);
    restarted.apply({testing::no_op_batch(LogIndex(1), Term(3))});
    EXPECT_TRUE(restarted.take<Watching>().empty());
    EXPECT_EQ(restarted.actor.watches().size(), 0U);
}

TEST_F(StateMachineTest, TellsReplicatorAndGatewayTheAppliedIndex) {
    node.apply({testing::no_op_batch(LogIndex(1), Term(3)),
                from(NodeId(2), 9,
                     testing::batch_of(LogIndex(2), Term(4), {set("a", "1"), set("b", "2")}))});
    ASSERT_EQ(node.sent.size(), 2U);
    EXPECT_EQ(node.sent[0].to, kReplicator);
    EXPECT_EQ(node.sent[0].message.get<Applied>(),
              (Applied{LogIndex(3), WallTime(), std::nullopt, state.digest()}));
    EXPECT_EQ(node.sent[1].to, kGateway);
    OutcomesReady ready = node.sent[1].message.get<OutcomesReady>();
    EXPECT_GT(std::exchange(ready.other_bytes, 0), 0U) << "node 2 has proposed the batch";
    EXPECT_EQ(ready, (OutcomesReady{LogIndex(3), Term(4), {}}))
        << "sent even without a batch of this node: it settles older proposals";
}

TEST_F(StateMachineTest, TellsTheReplicatorItsClockAndTheNextExpiry) {
    Batch first = testing::batch_of(
        LogIndex(1), Term(1), {testing::ttl(5, set("k", "v")), testing::ttl(3, set("l", "v"))});
    first.header.time = WallTime(10'000);
    node.apply({first});
    EXPECT_EQ(node.take<Applied>().at(0),
              (Applied{LogIndex(2), WallTime(10'000), WallTime(13'000), state.digest()}));
    Batch tick = testing::no_op_batch(LogIndex(3), Term(1));
    tick.header.kind = BatchKind::tick;
    tick.header.time = WallTime(20'000);
    node.apply({tick});
    EXPECT_EQ(node.take<Applied>().at(0),
              (Applied{LogIndex(3), WallTime(20'000), std::nullopt, state.digest()}));
    EXPECT_EQ(state.get("k"), std::nullopt);
}

TEST_F(StateMachineTest, GivesTheGatewayTheOutcomesOfItsOwnBatches) {
    node.apply({from(kSelf, 7,
                     testing::batch_of(LogIndex(1), Term(1),
                                       {set("a", "1"), if_revision(5, set("a", "2"))})),
                from(NodeId(2), 7, testing::batch_of(LogIndex(3), Term(1), {set("b", "1")})),
                from(kSelf, 8, testing::batch_of(LogIndex(4), Term(1), {erase("b")}))});
    const std::vector<OutcomesReady> ready = node.take<OutcomesReady>();
    ASSERT_EQ(ready.size(), 1U);
    EXPECT_EQ(ready[0].batches,
              (std::vector<BatchOutcome>{
                  {ProposalNumber(7), {Written{1, false}, ConditionFailed{true, 1}}},
                  {ProposalNumber(8), {Written{4, true}}}}));
}

TEST_F(StateMachineTest, HasNoOutcomeForALeadersNoOpEntry) {
    node.apply({from(kSelf, 0, testing::no_op_batch(LogIndex(1), Term(1)))});
    EXPECT_TRUE(node.take<OutcomesReady>().at(0).batches.empty());
    EXPECT_EQ(state.applied().index, LogIndex(1));
}

TEST_F(StateMachineTest, SkipsWhatItHasApplied) {
    const Batch first = from(kSelf, 1, testing::batch_of(LogIndex(1), Term(1), {set("k", "1")}));
    const Batch second = from(kSelf, 2, testing::batch_of(LogIndex(2), Term(1), {set("k", "2")}));
    node.apply({first});
    node.sent.clear();

    node.apply({first, second});
    EXPECT_EQ(node.take<Applied>().at(0),
              (Applied{LogIndex(2), WallTime(), std::nullopt, state.digest()}));
    EXPECT_EQ(node.take<OutcomesReady>().at(0),
              (OutcomesReady{LogIndex(2), Term(1), {{ProposalNumber(2), {Written{2, false}}}}}));
    EXPECT_EQ(state.get("k")->revision, 2U);

    node.apply({first});
    EXPECT_EQ(node.take<Applied>().at(0),
              (Applied{LogIndex(2), WallTime(), std::nullopt, state.digest()}))
        << "the replicator gets its credit back";
    EXPECT_EQ(node.take<OutcomesReady>().at(0), (OutcomesReady{LogIndex(2), Term(1), {}}));
}

// Both incarnations come in one Apply, as on a node that was away.
TEST_F(StateMachineTest, AWatchHearsOfAnotherIncarnationBeforeItsChanges) {
    const auto begin_incarnation = [](std::uint64_t index, Incarnation::Cause cause) {
        Configuration configuration = configuration_of({{kSelf}});
        configuration.version = 2;
        configuration.incarnation = {100 + index, LogIndex(index), cause};
        Batch batch = testing::no_op_batch(LogIndex(index), Term(1));
        batch.header.kind = BatchKind::config;
        batch.body = SharedBytes::own(encode_configuration(configuration));
        batch.header.body_crc = crc32c(batch.body.view());
        return batch;
    };
    node.apply({begin_incarnation(1, Incarnation::Cause::formed)});
    node.give(Watch{WatchNumber(7), SharedBytes::copy("k"), false, {}}, kGateway);
    node.sent.clear();
    node.apply({testing::batch_of(LogIndex(2), Term(1), {set("k", "old")}),
                begin_incarnation(3, Incarnation::Cause::restored),
                testing::batch_of(LogIndex(4), Term(1), {set("k", "new")})});
    const std::vector<WatchEvents> told = node.take<WatchEvents>();
    ASSERT_EQ(told.size(), 1U);
    ASSERT_EQ(told[0].events.size(), 1U);
    EXPECT_EQ(told[0].events[0].revision, 2U);
    ASSERT_EQ(node.take<WatchEnded>().size(), 1U);
}

// Seed 501040: what waits is taken up after a configuration, also in the middle of a burst.
TEST_F(StateMachineTest, AWatchThatBeginsBetweenTwoBatchesIsToldOfTheSecond) {
    Batch configures = testing::no_op_batch(LogIndex(1), Term(1));
    configures.header.kind = BatchKind::config;
    configures.body = SharedBytes::own(encode_configuration(configuration_of({{kSelf}})));
    node.give(Watch{.watch = WatchNumber(7), .key = SharedBytes::copy("k"), .at = LogIndex(1)},
              kGateway);
    node.apply({configures, testing::batch_of(LogIndex(2), Term(1), {set("k", "v")})});
    const std::vector<WatchEvents> told = node.take<WatchEvents>();
    ASSERT_EQ(told.size(), 2U);
    EXPECT_EQ(told[1].events.at(0).revision, 2U);
}

TEST_F(StateMachineTest, TreatsAGapAsABug) {
    const Batch third = testing::batch_of(LogIndex(3), Term(1), {set("k", "v")});
    Envelope envelope;
    EXPECT_THROW(node.actor.on(Apply{{third}}, envelope), CheckFailed);
}

TEST_F(StateMachineTest, AnswersAtOnceFromWhatIsApplied) {
    node.read(1, 0, "k");
    EXPECT_EQ(reads(), std::vector<std::string>{"read 1 at 0: -"});
    node.apply({testing::batch_of(LogIndex(1), Term(1), {set("k", "v")})});
    node.read(2, 1, "k");
    EXPECT_EQ(reads(), std::vector<std::string>{"read 2 at 1: v@1"});
}

TEST_F(StateMachineTest, ReadsWaitUntilTheirIndexIsApplied) {
    const std::uint64_t at_three = node.read(1, 3, "k");
    const std::uint64_t at_two = node.read(2, 2, "k");
    const std::uint64_t at_two_again = node.read(3, 2, "k");
    node.apply({testing::batch_of(LogIndex(1), Term(1), {set("k", "1")})});
    EXPECT_EQ(node.actor.waiting(), 3U);
    EXPECT_TRUE(reads().empty());

    node.apply({testing::batch_of(LogIndex(2), Term(1), {set("k", "2")})});
    EXPECT_EQ(reads(), (std::vector<std::string>{"read 2 at 2: 2@2", "read 3 at 2: 2@2"}));
    node.apply({testing::batch_of(LogIndex(3), Term(1), {set("k", "3"), set("k", "4")})});
    EXPECT_EQ(reads(), std::vector<std::string>{"read 1 at 4: 4@4"});
    EXPECT_EQ(node.actor.waiting(), 0U);
    EXPECT_EQ(node.answered, (std::vector<std::uint64_t>{at_two, at_two_again, at_three}));
}

TEST_F(StateMachineTest, PacksTheItemsOfALongScan) {
    for (std::uint64_t index = 1; index <= 40; ++index)
        node.apply(
            {testing::batch_of(LogIndex(index), Term(1), {set(std::to_string(index), "v")})});
    node.give(ReadState{ReadNumber(5), LogIndex(40), {ScanQuery{.limit = 39, .bytes_max = 1'000}}},
              kGateway);
    const auto page = std::get<PackedScan>(node.take<StateRead>().at(0).answers.at(0));
    EXPECT_EQ(unpack(page.items.view()).value().list().size(), 39U);
    EXPECT_TRUE(page.more);
}

TEST_F(StateMachineTest, AnswersAllQueriesOfAReadInOrder) {
    node.apply({testing::batch_of(LogIndex(1), Term(1), {set("a", "1"), set("b", "2")})});
    ScanQuery scan;
    scan.start = SharedBytes::copy("a");
    scan.limit = 1;
    scan.bytes_max = 100;
    const GetQuery get{SharedBytes::copy("b")};
    node.give(ReadState{ReadNumber(5), LogIndex(1), {scan, get}}, kGateway);
    const StateRead read = node.take<StateRead>().at(0);
    EXPECT_EQ(read.read, ReadNumber(5));
    ASSERT_EQ(read.answers.size(), 2U);
    const auto& scanned = std::get<ScanAnswer>(read.answers[0]);
    ASSERT_EQ(scanned.items.size(), 1U);
    EXPECT_EQ(scanned.items[0].key.view(), "a");
    EXPECT_TRUE(scanned.more);
    EXPECT_EQ(std::get<GetAnswer>(read.answers[1]).item->value.view(), "2");
}

// ---- turns

ReadState scan_of(std::uint64_t read, std::string_view start, std::string_view end) {
    ScanQuery query;
    query.start = SharedBytes::copy(start);
    query.end = SharedBytes::copy(end);
    query.limit = 10;
    query.bytes_max = 1'000;
    return {ReadNumber(read), LogIndex(1), {query}};
}

class StateMachineTurns : public StateMachineTest {
protected:
    static constexpr int kMany = 150'000;

    // Writes kMany keys and deletes them.
    void delete_many() {
        for (int i = 0; i < kMany; i += 1'000) {
            std::vector<std::string> keys;
            std::vector<Command> commands;
            for (int k = i; k < i + 1'000; ++k)
                keys.push_back("q/" + std::to_string(1'000'000 + k));
            for (const std::string& key : keys) commands.push_back(set(key, "x"));
            for (const std::string& key : keys) commands.push_back(erase(key));
            state.apply(testing::batch_of(state.applied().index.next(), Term(1), commands),
                        nullptr);
        }
    }
    Command transaction_of_scans(int scans) {
        Transaction transaction;
        transaction.items_max = transaction.bytes_max = 10'000;
        transaction.then.push_back({.kind = StepKind::set, .key = "early", .value = "1"});
        for (int i = 0; i < scans; ++i)
            transaction.then.push_back(
                {.kind = StepKind::scan, .key = "q/", .end = "q0", .limit = 9});
        append_transaction(body, transaction);
        Command command{.kind = CommandKind::transaction};
        command.value = body;
        return command;
    }
    // One burst of the work that the actor has put off.
    bool turn() {
        if (node.timers.empty()) return false;
        const TimerId id = node.timers.begin()->first;
        node.timers.erase(id);
        node.actor.on_timer(id);
        node.actor.on_drained();
        return true;
    }
    std::string body;
};

TEST_F(StateMachineTurns, AScanThatNeedsManyTurnsDoesNotHoldUpOtherReads) {
    delete_many();
    node.give(scan_of(1, "q/", "q0"), kGateway);
    EXPECT_TRUE(node.take<StateRead>().empty());
    node.actor.on_drained();
    node.read(2, 1, "a");
    EXPECT_EQ(reads(),
              (std::vector<std::string>{"read 2 at " + std::to_string(2 * kMany) + ": -"}));
    int turns = 1;
    for (; node.take<StateRead>().empty(); ++turns) ASSERT_TRUE(turn());
    EXPECT_GE(turns, 3);
    EXPECT_EQ(node.actor.waiting(), 0U);
    EXPECT_LE(node.actor.most_work(), 130'000U);
    node.give(scan_of(3, "q/", "q0"), kGateway);
    EXPECT_EQ(node.take<StateRead>().size(), 1U) << "it skips the deleted keys now";
}

TEST_F(StateMachineTurns, AHalfDoneBatchIsNotShown) {
    delete_many();
    const LogIndex before = state.applied().index;
    node.give(Apply{{from(kSelf, 7,
                          testing::batch_of(before.next(), Term(1),
                                            {transaction_of_scans(20), set("late", "2")}))}},
              kReplicator);
    node.actor.on_drained();
    EXPECT_TRUE(node.take<Applied>().empty());
    node.read(1, before.value, "early");
    node.give(Watch{WatchNumber(3), SharedBytes::copy("early"), false, {}}, kGateway);
    node.give(FlushState{1}, kGateway);
    node.give(AskReport{4}, kGateway);
    node.actor.on_drained();
    EXPECT_TRUE(node.take<StateRead>().empty());
    EXPECT_TRUE(node.take<Watching>().empty());
    EXPECT_TRUE(node.jobs.empty()) << "no flush";
    const StateReport report = node.take<StateReport>().at(0);
    EXPECT_EQ(report.applied, before);
    EXPECT_EQ(report.digest, state.digest());
    while (turn()) {
    }
    EXPECT_EQ(state.applied().index, LogIndex(before.value + 2));
    EXPECT_NE(report.digest, state.digest());
    EXPECT_EQ(reads(), (std::vector<std::string>{"read 1 at " + std::to_string(before.value + 2) +
                                                 ": 1@" + std::to_string(before.value + 1)}));
    EXPECT_EQ(node.take<Watching>().at(0).after, LogIndex(before.value + 2));
    EXPECT_EQ(node.jobs.size(), 1U) << "the flush that was requested";
    const auto ready = node.take<OutcomesReady>();
    ASSERT_EQ(ready.size(), 1U);
    ASSERT_EQ(ready[0].batches.size(), 1U);
    EXPECT_EQ(ready[0].batches[0].outcomes.size(), 2U);
    EXPECT_LE(node.actor.most_work(), 130'000U);
}

TEST_F(StateMachineTurns, ManySmallCommandsAreAppliedInBurstsAsWell) {
    std::vector<Command> commands(20'000, set("k", "v"));
    std::vector<Batch> batches;
    for (std::uint64_t first = 1; first <= 40'001; first += 20'000)
        batches.push_back(testing::batch_of(LogIndex(first), Term(1), commands));
    node.give(Apply{batches}, kReplicator);
    node.actor.on_drained();
    EXPECT_LT(state.applied().index, LogIndex(60'000));
    while (turn()) {
    }
    EXPECT_EQ(state.applied().index, LogIndex(60'000));
    EXPECT_LE(node.actor.most_work(), 61'000U);
}

// Where RocksDB would pass over too many deleted keys in one call, a job finds the next key while
// other work continues.
TEST(StateMachineExplores, TheKeysAfterManyDeletedOnesInRocksDb) {
    testing::TempDirectory directory;
    const auto state = std::move(KvRocksdb::open(directory.path(), {}).value());
    std::vector<std::string> keys;
    for (int i = 0; i < 60'000; ++i) keys.push_back("q/" + std::to_string(1'000'000 + i));
    for (const bool there : {true, false}) {
        std::vector<Command> commands;
        for (const std::string& key : keys) commands.push_back(there ? set(key, "x") : erase(key));
        state->apply(testing::batch_of(state->applied().index.next(), Term(1), commands), nullptr);
        state->begin_flush()();
        state->end_flush();
    }
    state->apply(testing::batch_of(state->applied().index.next(), Term(1), {set("q/9", "there")}),
                 nullptr);
    Scene node(*state);
    node.give(scan_of(1, "q/", "q0"), kGateway);
    node.actor.on_drained();
    ASSERT_EQ(node.jobs.size(), 1U);
    node.read(2, 1, "q/9");
    EXPECT_EQ(node.take<StateRead>().size(), 1U);
    node.give(scan_of(3, "q/1", "q/2"), kGateway);
    node.actor.on_drained();
    EXPECT_EQ(node.jobs.size(), 1U) << "one at a time";
    std::vector<StateRead> answers;
    for (int rounds = 0; answers.size() < 2 && rounds < 100; ++rounds) {
        if (!node.jobs.empty())
            node.finish_job(node.actor);
        else
            node.run(node.actor, Duration(1));
        for (StateRead& read : node.take<StateRead>()) answers.push_back(std::move(read));
    }
    ASSERT_EQ(answers.size(), 2U);
    EXPECT_EQ(answers[0].read, ReadNumber(1));
    EXPECT_EQ(std::get<ScanAnswer>(answers[0].answers[0]).items.at(0).key.view(), "q/9");
    EXPECT_TRUE(std::get<ScanAnswer>(answers[1].answers[0]).items.empty());
    EXPECT_LE(node.actor.most_work(), 130'000U);
}

TEST_F(StateMachineTest, Reports) {
    node.apply({testing::batch_of(LogIndex(1), Term(1), {set("a", "1"), set("b", "2")})});
    node.sent.clear();
    node.give(AskReport{12}, kGateway);
    ASSERT_EQ(node.sent.size(), 1U);
    EXPECT_EQ(node.sent[0].to, kGateway);
    StateReport expected{12, LogIndex(2), state.digest(), 2};
    expected.most_work = 2 * Work::kCommand;
    expected.counts.history_first = LogIndex(2);
    expected.counts.keys_set = 2;
    EXPECT_EQ(node.sent[0].message.get<StateReport>(), expected);
}

TEST_F(StateMachineTest, TakesNoOtherMessages) {
    EXPECT_FALSE(node.actor.receive(Envelope{}, Fence{Term(1)}));
}

}  // namespace state_machine_test
}  // namespace raftbus
