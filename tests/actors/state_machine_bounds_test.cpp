// SPDX-License-Identifier: MPL-2.0
// Answers of the state machine that wait or travel: what happens when there are too many bytes of
// them.
#include <gtest/gtest.h>

#include <optional>
#include <string>
#include <vector>

#include "actors/state_machine/state_machine.hpp"
#include "sim/sim_base.hpp"
#include "storage/commands/transaction.hpp"
#include "tests/testing/commands.hpp"
#include "tests/testing/fake_context.hpp"

namespace raftbus::testing {
namespace state_machine_bounds_test {

class StateMachineBounds : public ::testing::Test {
protected:
    // Its bursts have work enough for everything.
    void begin(std::uint64_t txn_answer_bytes_max = kTxnAnswerBytesMax) {
        actor_.emplace(context_, state_, EntryId(), kPastPieceBytes, 1ULL << 40,
                       txn_answer_bytes_max);
    }
    void write(const std::string& key, const std::string& value) {
        state_.apply(batch_of(state_.applied().index.next(), Term(1), {set(key, value)}), nullptr);
    }
    void give(const AnyMessage& message) {
        const Envelope envelope{.from = {NodeId(1), ActorName::gateway}, .to = context_.self()};
        ASSERT_TRUE(actor_->receive(envelope, message));
    }
    ReadState gets_of(const std::string& key, std::size_t count) {
        number_ = number_.next();
        return {number_, LogIndex(), std::vector<Query>(count, GetQuery{SharedBytes::copy(key)})};
    }
    // Applies `count` transactions that read the key, in one batch. Returns the sizes of their
    // answers.
    std::vector<std::size_t> read_in_transactions(const std::string& key, std::size_t count) {
        Transaction get{.items_max = 10, .bytes_max = 100'000};
        get.then.push_back({.kind = StepKind::get, .key = key});
        std::string packed;
        append_transaction(packed, get);
        give(Apply{{batch_of(state_.applied().index.next(), Term(1),
                             std::vector<Command>(count, transaction(packed)))}});
        actor_->on_drained();
        std::vector<std::size_t> sizes;
        for (const OutcomesReady& ready : context_.take<OutcomesReady>())
            for (const BatchOutcome& batch : ready.batches)
                for (const CommandOutcome& outcome : batch.outcomes)
                    sizes.push_back(std::get<Transacted>(outcome).reply.size());
        return sizes;
    }

    FakeContext context_{{NodeId(1), ActorName::state_machine}};
    KvLayers state_{std::make_shared<sim::SimBase>(), {}};
    std::optional<StateMachine> actor_;
    ReadNumber number_;
};

// The gateway tells the clients that their transactions were carried out all the same.
TEST_F(StateMachineBounds, AnswersOfTransactionsThatWaitForTheirBatchAreDroppedBeyondALimit) {
    constexpr std::size_t kMax = 10'000;
    begin(kMax);
    write("k", std::string(1'000, 'v'));
    for (int round = 0; round < 2; ++round) {
        const std::vector<std::size_t> sizes = read_in_transactions("k", 20);
        ASSERT_EQ(sizes.size(), 20U);
        ASSERT_GT(sizes[0], 1'000U);
        const std::size_t kept = kMax / sizes[0];
        for (std::size_t i = 0; i < sizes.size(); ++i)
            EXPECT_EQ(sizes[i], i < kept ? sizes[0] : 0) << i << " of round " << round;
    }
}

TEST_F(StateMachineBounds, AReadEndsWithTheAnswerThatReachesItsLimit) {
    begin();
    write("k", std::string(1'000, 'v'));
    ReadState read = gets_of("k", 10);
    read.bytes_max = 2'500;
    give(read);
    const auto answered = context_.take<StateRead>();
    ASSERT_EQ(answered.size(), 1U);
    EXPECT_EQ(answered[0].answers.size(), 3U) << "the gateway asks again for the rest";
}

TEST_F(StateMachineBounds, AnswersOfOneBurstHaveALimitAndTheRestFollowsInTheNext) {
    begin();
    write("k", std::string(1 << 20, 'v'));  // all answers share it
    for (int i = 0; i < 40; ++i) give(gets_of("k", 1));
    EXPECT_EQ(context_.take<StateRead>().size(), 32U);
    EXPECT_EQ(actor_->waiting(), 8U);
    actor_->on_drained();
    context_.run(*actor_, Duration(1));
    EXPECT_EQ(context_.take<StateRead>().size(), 8U);
    EXPECT_EQ(actor_->waiting(), 0U);
}

}  // namespace state_machine_bounds_test
}  // namespace raftbus::testing
