// SPDX-License-Identifier: MPL-2.0
// For each reason to wait: waiting reads delay no unrelated read, and expired reads free their
// places. A real gateway works with a real state machine, whose jobs and further turns never run.
#include <gtest/gtest.h>

#include "actors/state_machine/state_machine.hpp"
#include "sim/sim_base.hpp"
#include "tests/testing/gateway_scene.hpp"
#include "tests/testing/replica.hpp"
#include "tests/testing/value_store.hpp"

namespace raftbus {
namespace read_waits_test {

using namespace std::chrono_literals;
using testing::Json;

constexpr int kWaitingReads = 1'000;
constexpr std::uint64_t kLittleWork = 2'000;

Json local(Json request) {
    request["consistency"] = "local";
    return request;
}

Json local_get(const std::string& key) {
    return local(testing::get(1, key));
}

void apply_to(KvState& state, const std::vector<Command>& commands) {
    state.apply(testing::batch_of(state.applied().index.next(), Term(1), commands), nullptr);
}

// The state must have the key "other" in memory.
class Node {
public:
    explicit Node(KvState& state, std::uint64_t work_max = kStateWorkMax, EntryId log_end = {})
        : machine_(context_, state, log_end, kPastPieceBytes, work_max) {
        machine_.start();
        gateway_.leader(1, 2);
    }

    void give(const AnyMessage& message) {
        ASSERT_TRUE(machine_.receive({.from = {NodeId(1), ActorName::gateway}}, message));
        machine_.on_drained();
    }
    void take_turn() {
        ASSERT_EQ(context_.timers.erase(state_timer::kNextTurn), 1U);
        machine_.on_timer(state_timer::kNextTurn);
        machine_.on_drained();
    }

    // No read can be answered meanwhile, so only the end of the waits is checked.
    void expect_that_expiry_ends_waits_of(Json request) {
        request["timeout_ms"] = 100;
        for (int i = 0; i < kWaitingReads; ++i) ask(request);
        ASSERT_GT(machine_.waiting(), 0U);
        gateway_.pass(200ms);
        exchange_messages();
        EXPECT_EQ(gateway_.take_replies().size(), std::size_t{kWaitingReads});
        EXPECT_EQ(machine_.waiting(), 0U);
    }

    void expect_harmless_waits_of(Json request) {
        request["timeout_ms"] = 100;
        for (int round = 0; round < 2; ++round) {
            // Each read arrives alone, so that the gateway cannot group the reads.
            for (int i = 0; i < kWaitingReads; ++i) ask(request);
            ASSERT_EQ(gateway_.gateway.in_flight().size(), std::size_t{kWaitingReads});
            ASSERT_GT(machine_.waiting(), 0U);

            ask(local_get("other"));
            EXPECT_EQ(gateway_.reply().value("found", false), true);

            gateway_.pass(200ms);
            exchange_messages();
            EXPECT_EQ(gateway_.take_replies().size(), std::size_t{kWaitingReads});
            EXPECT_EQ(machine_.waiting(), 0U);
        }
    }

private:
    void ask(const Json& request) {
        gateway_.ask(request);
        exchange_messages();
    }
    // The leader confirms each read at an index that this node never applies.
    void exchange_messages() {
        while (!gateway_.context.sent.empty()) {
            bool delivered = false;
            for (const ReadIndex& question : gateway_.context.take<ReadIndex>())
                gateway_.deliver(ReadIndexReply{question.read, LogIndex(1'000'000), Term(1), 1},
                                 {NodeId(2), ActorName::replicator});
            for (const ReadState& read : gateway_.context.take<ReadState>()) give(read);
            for (const DropRead& drop : gateway_.context.take<DropRead>()) give(drop);
            for (StateRead& answers : context_.take<StateRead>()) {
                gateway_.deliver(std::move(answers));
                delivered = true;
            }
            if (!delivered) return;
        }
    }

    testing::GatewayScene gateway_;
    testing::FakeContext context_{{NodeId(1), ActorName::state_machine}};
    StateMachine machine_;
};

TEST(ReadWaits, ForTheRecoveryAfterARestart) {
    testing::Replica replica;
    Node(*replica, kStateWorkMax, {LogIndex(100), Term(1)})
        .expect_that_expiry_ends_waits_of(local_get("k"));
}

TEST(ReadWaits, ForAnIndex) {
    testing::Replica replica;
    replica.run(testing::set("other", "v"));
    Node(*replica).expect_harmless_waits_of(testing::get(1, "other"));
}

// The key "cold" is in a base that has no cache.
class ReadWaitsOnAColdState : public ::testing::Test {
protected:
    ReadWaitsOnAColdState() {
        base->cached = [] { return false; };
        apply_to(state, {testing::set("cold", "v")});
        state.begin_flush()();
        EXPECT_TRUE(state.end_flush());
        apply_to(state, {testing::set("other", "v")});
    }

    const std::shared_ptr<sim::SimBase> base = std::make_shared<sim::SimBase>();
    KvLayers state{base, {}};
};

TEST_F(ReadWaitsOnAColdState, ForATurn) {
    Node(state).expect_harmless_waits_of(local({{"op", "SCAN"}, {"prefix", "co"}}));
}

// Some of the reads wait for their keys, and the others for room in the reader.
TEST_F(ReadWaitsOnAColdState, ForKeys) {
    Node(state).expect_harmless_waits_of(local_get("cold"));
}

TEST(ReadWaits, ForLargeValues) {
    testing::ValueStore store;
    store.write(testing::set("large", testing::large('a', 1 << 20)));
    store.flush();
    store.write(testing::set("other", "v"));
    store.get("large");  // The block cache now has this key, but not its value.
    Node(*store.state).expect_harmless_waits_of(local_get("large"));
}

TEST(ReadWaits, ForTheHistory) {
    testing::Replica replica({.history = {.revisions = 1'000}, .segment_bytes = 300});
    replica.run(testing::set("k", "old"));
    Json request = local_get("k");
    request["at"] = replica->applied().index.value;
    replica.run(testing::set("k", "new"));
    replica.flush();
    replica.run(testing::set("other", "v"));
    Node(*replica).expect_harmless_waits_of(request);
}

TEST(ReadWaits, ForADeletion) {
    testing::Replica replica({.history = {.revisions = 1'000}, .deletions = {1, kLittleWork}});
    for (int i = 0; i < 300; ++i) replica.run(testing::set("k/" + std::to_string(i), "v"));
    replica.run(testing::set("other", "v"));
    Node node(*replica, kLittleWork);
    std::string packed;
    append_transaction(packed, {.then = {{.kind = StepKind::erase_range, .key = "k/", .end = "k0"}},
                                .alone = true});
    node.give(Apply{{testing::batch_of(replica->applied().index.next(), Term(1),
                                       {testing::transaction(packed)})}});
    while (!replica->parts().deletion) node.take_turn();
    node.expect_harmless_waits_of(local_get("k/99"));
}

}  // namespace read_waits_test
}  // namespace raftbus
