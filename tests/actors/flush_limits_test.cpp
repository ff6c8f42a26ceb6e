// SPDX-License-Identifier: MPL-2.0
// Nodes that apply the same entries flush at different ones.
#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <vector>

#include "actors/state_machine/state_machine.hpp"
#include "sim/sim_base.hpp"
#include "storage/kv/layers.hpp"
#include "tests/testing/commands.hpp"
#include "tests/testing/fake_context.hpp"

namespace raftbus {
namespace flush_limits_test {

class FlushingNode : public testing::FakeContext {
public:
    FlushingNode(const KvLayersOptions& options, std::uint64_t draw)
        : FakeContext({NodeId(1), ActorName::state_machine}),
          state_(std::make_shared<sim::SimBase>(), options),
          actor_(*this, state_) {
        next_random = draw;
        actor_.start();
    }

    // Applies batches that set one key until a flush is done, and returns their number.
    int batches_until_flush(std::size_t entries, std::size_t value_bytes) {
        const std::string value(value_bytes, 'v');
        const std::vector<Command> commands(entries, testing::set("k", value));
        int batches = 0;
        for (const EntryId before = state_.flushed(); state_.flushed() == before; ++batches) {
            Envelope envelope;
            envelope.from = {NodeId(1), ActorName::replicator};
            const Batch batch = testing::batch_of(state_.applied().index.next(), Term(1), commands);
            actor_.receive(envelope, Apply{{batch}});
            actor_.on_drained();
            while (state_.applied() != batch.last()) run(actor_, Duration(1));
            while (!jobs.empty()) finish_job(actor_);
        }
        return batches;
    }

private:
    KvLayers state_;
    StateMachine actor_;
};

TEST(FlushLimits, AreDrawnAtTheStartAndAfterEachFlush) {
    FlushingNode node({.replay_entries = 20'000}, 250);
    node.next_random = 100;
    EXPECT_EQ(node.batches_until_flush(200, 1), 75);
    node.next_random = 0;
    EXPECT_EQ(node.batches_until_flush(200, 1), 90);
    EXPECT_EQ(node.batches_until_flush(200, 1), 100);
}

TEST(FlushLimits, OnBytesAreLoweredToo) {
    constexpr std::uint64_t kLimit = 8'000'000;
    EXPECT_EQ(FlushingNode({.replay_bytes = kLimit}, 0).batches_until_flush(1, 100'000), 80);
    EXPECT_EQ(FlushingNode({.replay_bytes = kLimit}, 250).batches_until_flush(1, 100'000), 60);
}

TEST(FlushLimits, StayExactIfTheyAreSmall) {
    EXPECT_EQ(FlushingNode({.replay_entries = 2'000}, 250).batches_until_flush(200, 1), 10);
}

}  // namespace flush_limits_test
}  // namespace raftbus
