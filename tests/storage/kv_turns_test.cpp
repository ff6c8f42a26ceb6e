// SPDX-License-Identifier: MPL-2.0
// What one turn may cost: scans, transactions and expiries that go on in later turns, on every
// implementation of the state. The tests measure counted work, not time.
#include <gtest/gtest.h>

#include "messages/raft/membership.hpp"
#include "storage/commands/transaction.hpp"
#include "tests/storage/kv_subject.hpp"
#include "tests/testing/old_versions.hpp"

namespace raftbus {
namespace kv_turns_test {

using testing::erase;
using testing::Kind;
using testing::range;
using testing::set;
using testing::Subject;
using testing::ttl;

constexpr std::uint64_t kBudget = 60'000;
constexpr int kMany = 100'000;

std::string numbered(int i) {
    const std::string digits = std::to_string(i);
    return "q/" + std::string(8 - digits.size(), '0') + digits;
}

class KvTurnsTest : public ::testing::TestWithParam<Kind> {
protected:
    Subject state{GetParam()};

    // The keys from `first` to `end`, a thousand in a batch.
    void write(int first, int end, const std::function<Command(const std::string&)>& make) {
        for (int i = first; i < end; i += 1'000) {
            std::vector<std::string> keys;
            std::vector<Command> commands;
            for (int k = i; k < std::min(end, i + 1'000); ++k) keys.push_back(numbered(k));
            for (const std::string& key : keys) commands.push_back(make(key));
            state.apply(commands);
        }
    }
    void set_and_erase(int first, int end) {
        write(first, end, [](const std::string& key) { return set(key, "x"); });
        write(first, end, [](const std::string& key) { return erase(key); });
    }
    void skip() {
        if (const auto work = state->begin_skip_tombstones()) {
            work();
            state->end_skip_tombstones();
        }
    }

    struct Taken {
        int turns = 0;
        std::uint64_t most = 0;  // work of one
    };
    ScanAnswer scan(const ScanQuery& query, Taken& taken) {
        for (;;) {
            Work work(kBudget);
            auto answer = state->scan_some(query, work);
            ++taken.turns;
            taken.most = std::max(taken.most, work.spent());
            EXPECT_LT(taken.turns, 1'000);
            if (answer || taken.turns >= 1'000) return answer.value_or(ScanAnswer());
            skip();
        }
    }
    std::vector<CommandOutcome> apply(const Batch& batch, Taken& taken,
                                      std::uint64_t budget = kBudget) {
        std::vector<CommandOutcome> outcomes;
        for (;;) {
            Work work(budget);
            const bool done = state->apply_some(batch, &outcomes, work);
            ++taken.turns;
            taken.most = std::max(taken.most, work.spent());
            if (done) return outcomes;
            EXPECT_LT(taken.turns, 10'000);
            if (taken.turns >= 10'000) return outcomes;
            skip();
        }
    }
};
INSTANTIATE_TEST_SUITE_P(All, KvTurnsTest,
                         ::testing::Values(Kind::memory, Kind::rocksdb, Kind::rocksdb_flushed,
                                           Kind::rocksdb_three_layers),
                         testing::name_of);

// One step passes over at most 10,000 keys in each layer, and the next scan over none of them.
constexpr std::uint64_t kMostOfAScan = 70'000;

TEST_P(KvTurnsTest, AScanInReversePassesOverDeletedKeysInSteps) {
    state.apply({set("p", "first"), set("r", "last")});
    set_and_erase(0, kMany);
    state.apply_no_op_entry();
    ScanQuery query = testing::range("", std::nullopt);
    query.reverse = true;
    for (const std::uint64_t most :
         {kMostOfAScan, std::uint64_t{1'000}}) {  // then it knows the gap
        std::optional<ScanAnswer> answer;
        for (int steps = 0; !answer; ++steps, skip()) {
            ASSERT_LT(steps, 100);
            Work work;
            answer = state->scan_some(query, work);
            EXPECT_LT(work.spent(), most);
        }
        EXPECT_EQ(state.scan(query), "r=last@2 p=first@1 ");
    }
}

TEST_P(KvTurnsTest, AScanPassesOverDeletedKeysInSteps) {
    set_and_erase(0, kMany);
    state.apply(set("q/9", "there"));
    ScanQuery first = range("q/", "q0");
    first.limit = 1;
    Taken taken;
    const ScanAnswer answer = scan(first, taken);
    ASSERT_EQ(answer.items.size(), 1U);
    EXPECT_EQ(answer.items[0].key.view(), "q/9");
    EXPECT_LE(taken.most, kMostOfAScan);
    Taken again;
    scan(first, again);
    EXPECT_EQ(again.turns, 1);
    EXPECT_LE(again.most, 1'000U);
    state.apply(set(numbered(500), "back"));
    EXPECT_EQ(scan(first, again).items[0].key.view(), numbered(500));
    EXPECT_EQ(scan(range("q/", "q0"), again).items.size(), 2U);
}

// The files have few keys, with long stretches of deleted ones between them. Memory has a newer key
// near the beginning of each stretch.
TEST(KvTurns, ARangeIsDeletedWhereNewKeysLieAmongOldDeletions) {
    constexpr int kApart = 6'000, kEnd = 4 * kApart;
    Subject state(Kind::rocksdb);
    state.speak(kKnowsLeases);
    std::vector<std::string> keys;
    for (int i = 0; i < kEnd; ++i) keys.push_back(numbered(i));
    std::vector<Command> sets, erases;
    for (int i = 0; i < kEnd; ++i) {
        sets.push_back(set(keys[i], "x"));
        if (i % kApart != 0) erases.push_back(erase(keys[i]));
    }
    state.apply(sets);
    state.apply(erases);
    state.restart();
    for (int i = 2; i < kEnd; i += kApart) state.apply(set(keys[i], "x"));

    std::string packed;
    append_transaction(packed, {.then = {{.kind = StepKind::erase_range, .key = "q/"}}});
    const Batch batch = testing::batch_of(state.next(), Term(1), {testing::transaction(packed)});
    for (int turns = 0;; ++turns) {
        ASSERT_LT(turns, 100);
        if (Work work(kBudget); state->apply_some(batch, nullptr, work)) break;
    }
    EXPECT_TRUE(state->scan(range("", std::nullopt)).items.empty());
}

TEST_P(KvTurnsTest, AScanThatEndsEarlyHasItemsAndSaysMore) {
    write(0, 60'000, [](const std::string& key) { return set(key, "x"); });
    ScanQuery all = range("", {});
    all.limit = all.bytes_max = 1 << 30;
    Taken taken;
    std::size_t items = 0;
    for (bool more = true; more;) {
        const ScanAnswer answer = scan(all, taken);
        ASSERT_FALSE(answer.items.empty());
        items += answer.items.size();
        more = answer.more;
        all.start = SharedBytes::own(successor(answer.items.back().key.view()));
        ASSERT_LT(taken.turns, 100);
    }
    EXPECT_EQ(items, 60'000U);
    EXPECT_GT(taken.turns, 1);
    EXPECT_LE(taken.most, kMostOfAScan);
}

TEST_P(KvTurnsTest, AScanSaysMoreOnlyWhereThereIsMore) {
    for (int keys = 1; keys <= 30; ++keys) {
        state.apply(set(numbered(keys), "x"));
        if (keys % 3 == 0) state.apply(erase(numbered(keys - 1)));
        ScanQuery all = range("q/", "q0");
        int parts = 0, empty = 0;
        for (bool more = true; more; ++parts) {
            Work little(60);
            const auto answer = state->scan_some(all, little);
            ASSERT_TRUE(answer.has_value());
            empty += answer->items.empty();
            more = answer->more;
            if (more) all.start = SharedBytes::own(successor(answer->items.back().key.view()));
        }
        EXPECT_EQ(empty, 0) << keys;
        if (keys == 30) {
            EXPECT_GT(parts, 1);
        }
    }
}

TEST_P(KvTurnsTest, AScanThatBeginsLateInATurnIsNotCutShortForThat) {
    write(0, 1'000, [](const std::string& key) { return set(key, "x"); });
    Work late(kBudget);
    late.spend(kBudget - 100);
    EXPECT_EQ(state->scan_some(range("", {}), late), std::nullopt);
    Work next(kBudget);
    EXPECT_EQ(state->scan_some(range("", {}), next)->items.size(), 1'000U);
}

TEST_P(KvTurnsTest, AScanOfATransactionIsTheSameInOneTurnAndInMany) {
    const std::string values(100, 'v');
    KvLayers other{std::make_shared<sim::SimBase>(), {}};
    for (int i = 0; i < 60; ++i) {
        const std::string key = numbered(i);
        const std::string_view value = std::string_view(values).substr(0, i * 7 % 100);
        const Batch batch = testing::batch_of(state.next(), Term(1), {set(key, value)});
        other.apply(batch, nullptr);
        state.apply(set(key, value));
    }
    int turns = 0;
    for (const std::uint64_t bytes : {1, 30, 500, 1'500, 100'000})
        for (const std::uint64_t items : {1, 20, 60, 1'000})
            for (const std::uint64_t budget : {60, 100, 300}) {
                Transaction transaction;
                transaction.items_max = items;
                transaction.bytes_max = bytes;
                for (int i = 0; i < 3; ++i)
                    transaction.then.push_back({.kind = StepKind::scan,
                                                .key = "q/",
                                                .end = "q0",
                                                .limit = 25,
                                                .keys_only = i == 1});
                std::string body;
                append_transaction(body, transaction);
                Command command{.kind = CommandKind::transaction};
                command.value = body;
                const Batch batch = testing::batch_of(state.next(), Term(1), {command});
                Taken taken;
                std::vector<CommandOutcome> in_one_turn;
                other.apply(batch, &in_one_turn);
                ASSERT_EQ(apply(batch, taken, budget), in_one_turn)
                    << bytes << " bytes, " << items << " items, " << budget << " units";
                turns += taken.turns;
            }
    EXPECT_GT(turns, 100);
}

TEST_P(KvTurnsTest, ALargeScanOfATransactionTakesSeveralTurns) {
    write(0, 10'000, [](const std::string& key) { return set(key, "x"); });
    Transaction transaction;
    transaction.items_max = 10'000;
    transaction.bytes_max = 4 << 20;
    transaction.then.push_back({.kind = StepKind::scan, .key = "q/", .end = "q0", .limit = 10'000});
    std::string body;
    append_transaction(body, transaction);
    std::vector<Command> commands(4'000, set("k", "v"));
    commands.push_back({.kind = CommandKind::transaction});
    commands.back().value = body;
    Taken taken;
    apply(testing::batch_of(state.next(), Term(1), commands), taken);
    EXPECT_EQ(taken.turns, 2);
    EXPECT_LE(taken.most, kBudget + 1'000);
}

TEST(KvTurns, SessionsAreWrittenDownInTurns) {
    Subject state(Kind::rocksdb);
    Command open{.kind = CommandKind::session};
    open.ttl_ms = 500;
    for (int i = 0; i < 20; ++i) state.apply(std::vector<Command>(1'000, open));
    std::function<void()> write;
    int turns = 0;
    for (; !write; ++turns) {
        Work work(10'000);
        write = state->begin_flush_some(work);
        EXPECT_LE(work.spent(), 11'000U);
    }
    EXPECT_GT(turns, 10);
    write();
    EXPECT_TRUE(state->end_flush());
}

TEST_P(KvTurnsTest, ATransactionOfManyScansTakesManyTurnsAndSeesItsOwnWrites) {
    set_and_erase(0, kMany);
    Transaction transaction;
    transaction.items_max = 10'000;
    transaction.bytes_max = 4 << 20;
    transaction.then.push_back({.kind = StepKind::set, .key = "q/00000007", .value = "own"});
    for (int i = 0; i < 100; ++i)
        transaction.then.push_back(
            {.kind = StepKind::scan, .key = "q/", .end = "q0", .limit = 10, .keys_only = true});
    std::string body;
    append_transaction(body, transaction);
    Command command{.kind = CommandKind::transaction};
    command.value = body;
    Taken taken;
    const Batch batch = testing::batch_of(state.next(), Term(1), {set("a", "1"), command});
    const auto outcomes = apply(batch, taken);
    ASSERT_EQ(outcomes.size(), 2U);
    EXPECT_TRUE(std::holds_alternative<Transacted>(outcomes[1]));
    // In memory no entry is hidden, and RocksDB may have merged files and dropped deleted keys.
    if (GetParam() == Kind::rocksdb) {
        EXPECT_GT(taken.turns, 1);
    }
    EXPECT_LE(taken.most, kBudget + kMostOfAScan);
    // The same in a single turn, on a state that never had those keys.
    KvLayers other{std::make_shared<sim::SimBase>(), {}};
    for (LogIndex at(1); at < batch.header.first; at = at.next())
        other.apply(testing::no_op_batch(at, Term(1)), nullptr);
    std::vector<CommandOutcome> expected;
    other.apply(batch, &expected);
    EXPECT_EQ(outcomes, expected);
    EXPECT_EQ(state.scan(range("q/", "q0")).substr(0, 14), "q/00000007=own");
}

TEST_P(KvTurnsTest, ATransactionThatIsLargerThanATurnComesToItsEnd) {
    Transaction transaction;
    transaction.bytes_max = 4 << 20;
    const std::string value(500, 'v');
    std::vector<std::string> keys;
    for (int i = 0; i < 10; ++i) keys.push_back("t/" + std::to_string(i));
    for (const std::string& key : keys)
        transaction.then.push_back({.kind = StepKind::set, .key = key, .value = value});
    std::string body;
    append_transaction(body, transaction);
    Command command{.kind = CommandKind::transaction};
    command.value = body;
    Taken taken;
    const auto batch = testing::batch_of(state.next(), Term(1), {command});
    constexpr std::uint64_t kLessThanItsBytes = 50;
    ASSERT_EQ(apply(batch, taken, kLessThanItsBytes).size(), 1U);
    EXPECT_GT(taken.turns, 1);
}

// Returns the work of a transaction that has these steps for each key of a store.
std::uint64_t work_of_steps(int count, const std::vector<TransactionStep>& steps) {
    Subject state(Kind::memory);
    state.speak(kVersions.newest);
    std::vector<std::string> keys;
    for (int i = 0; i < count; ++i) keys.push_back(numbered(i));
    Transaction transaction{.items_max = 1, .bytes_max = 4 << 20};
    std::vector<Command> sets;
    for (const std::string& key : keys) {
        sets.push_back(set(key, "1"));
        for (TransactionStep step : steps) {
            if (step.on_key()) step.key = key;
            transaction.then.push_back(step);
        }
    }
    state.apply(sets);
    std::string body;
    append_transaction(body, transaction);
    const Batch batch = testing::batch_of(state.next(), Term(1), {testing::transaction(body)});
    std::vector<CommandOutcome> outcomes;
    Work work;
    EXPECT_TRUE(state->apply_some(batch, &outcomes, work));
    EXPECT_TRUE(std::holds_alternative<Transacted>(outcomes.at(0)));
    return work.spent();
}

TEST(KvTurns, TheWorkOfATransactionGrowsInProportionToItsSteps) {
    const TransactionStep first_key{
        .kind = StepKind::scan, .limit = 1, .whole = true, .up_to_limit = true};
    const std::vector<std::vector<TransactionStep>> shapes{{{.kind = StepKind::get}},
                                                           {{.kind = StepKind::increment, .by = 1}},
                                                           {{.kind = StepKind::erase}, first_key}};
    for (const std::vector<TransactionStep>& steps : shapes)
        EXPECT_LT(work_of_steps(2'000, steps), 5 * work_of_steps(500, steps))
            << info_of(steps[0].kind).name;
}

TEST_P(KvTurnsTest, KeysThatExpireTogetherTakeTurnsAndAllBelongToTheirBatch) {
    state.at_ms(1'000);
    write(0, 20'000, [](const std::string& key) { return ttl(500, set(key, "x")); });
    Batch tick = testing::no_op_batch(state.next(), Term(1));
    tick.header.time = WallTime(2'000'000);
    Taken taken;
    apply(tick, taken);
    EXPECT_GT(taken.turns, 1);
    EXPECT_LE(taken.most, kBudget + Work::kCommand + 5 * Work::kFind);  // one more key, in a file
    EXPECT_EQ(state->due(), std::nullopt);
    EXPECT_EQ(state.scan(range("", {})), "");
}

TEST_P(KvTurnsTest, InVersion2NoBatchExpiresMoreThanAPortion) {
    state.speak(2);
    state.at_ms(1'000);
    write(0, 25'000, [](const std::string& key) { return ttl(500, set(key, "x")); });
    state.at_ms(2'000);
    ScanQuery all = range("", {});
    all.limit = 1 << 20;
    for (const std::size_t left : {15'000U, 5'000U, 0U}) {
        state.apply_no_op_entry();
        EXPECT_EQ(state->scan(all).items.size(), left);
        EXPECT_EQ(state->due().has_value(), left > 0);
    }
}

TEST_P(KvTurnsTest, SessionsThatEndTogetherExpireInPortionsInVersion2) {
    state.speak(2);
    state.at_ms(1'000);
    std::vector<Command> opens(1'700, Command{.kind = CommandKind::session});
    for (Command& open : opens) open.ttl_ms = 500;
    state.apply(opens);
    state.at_ms(5'000);
    std::vector<Command> uses;
    for (std::uint64_t id : {2U, 1'001U, 1'002U, 1'701U}) {
        uses.push_back({});
        uses.back().session = id;
        uses.back().seq = 1;
    }
    const auto outcomes = state.apply(uses);
    EXPECT_TRUE(std::holds_alternative<SessionExpired>(outcomes[0]));
    EXPECT_TRUE(std::holds_alternative<SessionExpired>(outcomes[1]));
    EXPECT_TRUE(std::holds_alternative<Written>(outcomes[2])) << "the next portion";
    EXPECT_TRUE(std::holds_alternative<Written>(outcomes[3]));
}

TEST_P(KvTurnsTest, InVersion2KeysCountWithTheirValues) {
    const auto keys_of = [&] {
        Transaction transaction;
        transaction.items_max = 1'000;
        transaction.bytes_max = 1'000;
        transaction.then.push_back(
            {.kind = StepKind::scan, .key = "", .limit = 100, .keys_only = true});
        std::string body;
        append_transaction(body, transaction);
        Command command{.kind = CommandKind::transaction};
        command.value = body;
        return std::get<Transacted>(state.apply(command)).reply.size();
    };
    const std::string large(400, 'v');
    for (const char* key : {"a", "b", "c", "d"}) state.apply(set(key, large));
    const std::size_t all = keys_of();
    state.speak(2);
    EXPECT_LT(keys_of(), all);
}

}  // namespace kv_turns_test
}  // namespace raftbus
