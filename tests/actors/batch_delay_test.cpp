// SPDX-License-Identifier: MPL-2.0
// When a gateway lets a small batch wait for the previous one, and when it proposes at once.
#include <gtest/gtest.h>

#include "tests/testing/gateway_scene.hpp"

namespace raftbus {
namespace batch_delay_test {

using testing::GatewayScene;
using testing::Json;
using testing::set;

class DelayScene : public GatewayScene {
public:
    explicit DelayScene(const GatewayOptions& options = {.batching = {.delay = 10ms}})
        : GatewayScene(options) {
        leader(1, 2);
    }

    Propose propose_write() {
        ask(set(0, "k"));
        return sent<Propose>();
    }
    void apply(const Propose& proposal) {
        const BatchOutcome outcome =
            testing::written(proposal.proposal, index_ + 1, proposal.count);
        index_ += proposal.count;
        applied(index_, 1, {outcome});
    }
    // Runs single writes one after the other, each of which takes that long.
    void writes_take(Duration time, int writes = 10) {
        for (int i = 0; i < writes; ++i) {
            const Propose proposal = propose_write();
            pass(time);
            apply(proposal);
        }
        take_replies();
    }
    void congest() {
        writes_take(1ms);
        writes_take(8ms);
    }
    // Sends a write while another one is outstanding, and completes both.
    bool delays_second_write() {
        const Propose first = propose_write();
        ask(set(0, "k"));
        const std::vector<Propose> second = context.take<Propose>();
        apply(first);
        apply(second.empty() ? sent<Propose>() : second.front());
        return second.empty();
    }

private:
    std::uint64_t index_ = 0;
};

TEST(BatchDelay, WritesShareTheNextProposalWhileTheClusterIsCongested) {
    DelayScene node;
    node.congest();
    const Propose first = node.propose_write();
    for (int id = 1; id <= 3; ++id) node.ask(set(id, "k"));
    EXPECT_EQ(node.count<Propose>(), 0U);
    node.apply(first);
    const auto second = node.sent<Propose>();
    EXPECT_EQ(second.count, 3U);
    node.apply(second);
    EXPECT_EQ(node.take_replies().size(), 4U);
}

TEST(BatchDelay, EndsOneDelayAfterThePreviousProposal) {
    DelayScene node;
    node.congest();
    node.propose_write();
    for (int round = 0; round < 2; ++round) {
        node.pass(4ms);
        node.ask(set(1, "k"));
        node.pass(5ms);
        EXPECT_EQ(node.count<Propose>(), 0U);
        node.pass(1ms);
        EXPECT_EQ(node.count<Propose>(), 1U);
    }
}

TEST(BatchDelay, ABatchOfManyCommandsIsProposedAtOnce) {
    DelayScene node;
    node.congest();
    node.propose_write();
    node.ask_all(std::vector<Json>(BatchDelay::kLargeCommands - 1, set(1, "k")));
    EXPECT_EQ(node.count<Propose>(), 0U);
    node.ask(set(2, "k"));
    EXPECT_EQ(node.sent<Propose>().count, BatchDelay::kLargeCommands);
}

TEST(BatchDelay, ABatchOfManyBytesIsProposedAtOnce) {
    DelayScene node;
    node.congest();
    node.propose_write();
    node.ask(set(1, "k", std::string(BatchDelay::kLargeBytes, 'v')));
    EXPECT_EQ(node.count<Propose>(), 1U);
}

TEST(BatchDelay, AFullBatchIsProposedAtOnce) {
    DelayScene node({.batch_bytes_max = 1, .batching = {.delay = 10ms}});
    node.congest();
    node.propose_write();
    node.ask_all({set(1, "k"), set(2, "k"), set(3, "k")});
    EXPECT_EQ(node.count<Propose>(), 2U);
}

TEST(BatchDelay, AFastClusterOrADistantLeaderDelaysNothing) {
    for (const Duration round_trip : {Duration(200us), Duration(1ms), Duration(50ms)}) {
        DelayScene node;
        node.writes_take(round_trip);
        node.writes_take(2 * round_trip + 1ms);
        EXPECT_FALSE(node.delays_second_write()) << round_trip.count();
    }
}

TEST(BatchDelay, EndsWithTheCongestion) {
    DelayScene node;
    node.congest();
    EXPECT_TRUE(node.delays_second_write());
    node.writes_take(1ms);
    EXPECT_FALSE(node.delays_second_write());
}

TEST(BatchDelay, ALastingSlownessBecomesTheNormalTime) {
    DelayScene node;
    node.congest();
    for (int period = 0; period < 2; ++period) {
        node.pass(BatchDelay::kPeriod);
        node.writes_take(8ms);
    }
    EXPECT_FALSE(node.delays_second_write());
}

TEST(BatchDelay, ANewLeaderIsMeasuredAgain) {
    DelayScene node;
    node.congest();
    node.leader(2, 3);
    node.writes_take(8ms);
    EXPECT_FALSE(node.delays_second_write());
}

TEST(BatchDelay, MeasuresAgainAfterAProposalHasTimedOut) {
    DelayScene node;
    node.writes_take(1ms);
    node.propose_write();
    node.pass(GatewayOptions().timeout_default + 1s);
    node.writes_take(8ms);
    EXPECT_TRUE(node.delays_second_write());
}

TEST(BatchDelay, ADelayedWriteThatTimesOutWasNotExecuted) {
    DelayScene node;
    node.congest();
    node.propose_write();
    Json hasty = set(1, "k");
    hasty["timeout_ms"] = 3;
    node.ask(hasty);
    node.pass(20ms);
    EXPECT_EQ(node.reply()["executed"], "no");
    EXPECT_EQ(node.count<Propose>(), 0U);
}

TEST(BatchDelay, ATraceNamesTheArrivalOfADelayedWriteAsTheCauseOfItsProposal) {
    DelayScene node;
    node.congest();
    const Propose first = node.propose_write();
    const auto arrive = [&](std::uint64_t message, const Json& request) {
        node.context.handling = {{NodeId(1), ActorName::bus}, message};
        node.ask(request);
    };
    Json traced = set(2, "k");
    traced["trace"] = true;
    arrive(1, set(1, "k"));
    arrive(2, traced);
    arrive(3, set(3, "k"));
    node.apply(first);
    ASSERT_EQ(node.sent<Propose>().count, 3U);
    EXPECT_EQ(node.context.cause_of_proposal.number, 2U);
}

TEST(BatchDelay, ItIsOffByDefault) {
    DelayScene node(GatewayOptions{});
    node.congest();
    EXPECT_FALSE(node.delays_second_write());
}

}  // namespace batch_delay_test
}  // namespace raftbus
