// SPDX-License-Identifier: MPL-2.0
// Frozen views: what they hold, how they share the node, and when they are closed.
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "actors/state_machine/state_machine.hpp"
#include "sim/sim_base.hpp"
#include "storage/kv/view/view_records.hpp"
#include "tests/testing/commands.hpp"
#include "tests/testing/fake_context.hpp"

namespace raftbus::testing {
namespace view_test {

constexpr Address kGateway{NodeId(1), ActorName::gateway};
constexpr Address kStateMachine{NodeId(1), ActorName::state_machine};

class Views : public ::testing::Test {
protected:
    void give(const AnyMessage& message) {
        ASSERT_TRUE(actor.receive({.from = kGateway, .to = kStateMachine}, message));
        actor.on_drained();
    }
    void apply(const std::vector<Command>& commands) {
        give(Apply{{batch_of(state.applied().index.next(), Term(1), commands)}});
    }
    void run_jobs() {
        while (!context.jobs.empty()) context.finish_job(actor);
    }
    std::variant<ViewPiece, NoView> outcome() {
        run_jobs();
        const std::vector<ViewRead> all = context.take<ViewRead>();
        EXPECT_EQ(all.size(), 1u);
        return all.at(0).outcome;
    }
    // Each piece has one record.
    void ask_new(std::string_view prefix = "", bool by_revision = false) {
        ++context.next_random;
        give(ReadView{.selection = {SharedBytes::copy(prefix), by_revision}, .bytes_max = 1});
    }
    void ask_after(const ViewPiece& last) {
        give(ReadView{.view = last.view, .offset = last.next, .bytes_max = 1});
    }
    ViewPiece piece() { return std::get<ViewPiece>(outcome()); }
    ViewFault fault() { return std::get<NoView>(outcome()).why; }

    // Returns the keys and values from that piece on.
    std::string read_on(ViewPiece last) {
        std::string text;
        const auto add = [&](const ViewedKey& key) {
            text.append(key.key).append("=").append(key.value).append(" ");
        };
        for (;; last = piece()) {
            EXPECT_TRUE(each_view_record(last.records.view(), false, add, [](const auto&) {}));
            if (!last.more) return text;
            ask_after(last);
        }
    }

    bool room = true;
    const std::shared_ptr<sim::SimBase> base =
        std::make_shared<sim::SimBase>([this] { return room; });
    KvLayers state{base, {}};
    FakeContext context{kStateMachine};
    StateMachine actor{context, state};
};

TEST_F(Views, EachHoldsItsPrefixAsOfItsBeginningInItsOrder) {
    apply({set("k/c", "1"), set("k/a", "2"), set("l", "3"), set("k/b", "4")});
    ask_new("k/");
    apply({set("k/c", "5")});
    const ViewPiece by_key = piece();
    ask_new("k/", /*by_revision=*/true);
    const ViewPiece by_revision = piece();
    apply({erase("k/b"), set("k/d", "6")});
    give(FlushState{1});
    run_jobs();
    EXPECT_EQ(by_key.revision, LogIndex(4));
    EXPECT_EQ(read_on(by_revision), "k/a=2 k/b=4 k/c=5 ");
    EXPECT_EQ(read_on(by_key), "k/a=2 k/b=4 k/c=1 ");
}

TEST_F(Views, OnlyTheCheckpointCanDelayApplying) {
    apply({set("a", "1"), set("b", "2")});
    give(FlushState{1});
    run_jobs();
    for (const bool by_revision : {false, true}) {
        ask_new("", by_revision);
        ASSERT_EQ(context.jobs.front().first, state_job::kCheckpoint);
        context.finish_job(actor);
        ASSERT_EQ(context.jobs.size(), 1u);
        EXPECT_EQ(state_job::kind_of(context.jobs.front().first), JobKind::optional);
        EXPECT_TRUE(piece().more);
    }
}

TEST_F(Views, AnAbandonedOneMakesRoomForAnother) {
    apply({set("a", "1"), set("b", "2")});
    std::vector<ViewPiece> open;
    for (std::size_t count = 0; count < ViewReader::kViewsMax; ++count) {
        ask_new();
        open.push_back(piece());
    }
    ask_new();
    EXPECT_EQ(fault(), ViewFault::busy);
    context.run(actor, ViewReader::kAbandonedAfter);
    EXPECT_EQ(read_on(open[0]), "a=1 b=2 ");
    ask_new();
    EXPECT_EQ(read_on(piece()), "a=1 b=2 ");
    ask_after(open[1]);
    EXPECT_EQ(fault(), ViewFault::gone);
    EXPECT_EQ(read_on(open[2]), "a=1 b=2 ");

    context.run(actor, ViewReader::kClosedAfter + ViewReader::kAbandonedAfter);
    ask_after(open[3]);
    EXPECT_EQ(fault(), ViewFault::gone);
}

TEST_F(Views, OneThatIsClosedDuringItsJobStillAnswers) {
    apply({set("a", "1"), set("b", "2")});
    ask_new();
    const ViewPiece first = piece();
    ask_after(first);
    give(CloseView{first.view});
    EXPECT_EQ(fault(), ViewFault::gone);
}

TEST_F(Views, AFullDiskFailsOnlyNewOnes) {
    apply({set("a", "1"), set("b", "2")});
    ask_new();
    const ViewPiece earlier = piece();
    room = false;
    ask_new();
    EXPECT_EQ(fault(), ViewFault::no_room);
    apply({set("c", "3")});
    ask_new();
    EXPECT_EQ(fault(), ViewFault::no_room);
    EXPECT_EQ(read_on(earlier), "a=1 b=2 ");

    apply({set("d", "4")});
    room = true;
    ask_new();
    context.run(actor, 1s);
    EXPECT_EQ(read_on(piece()), "a=1 b=2 c=3 d=4 ");
}

TEST_F(Views, DamageThatOneFindsIsTheStatesDamage) {
    apply({set("a", "1")});
    give(FlushState{1});
    run_jobs();
    for (Random random(1); base->sound();) base->rot(random);
    ask_new();
    EXPECT_EQ(fault(), ViewFault::damaged);
    EXPECT_TRUE(actor.damage());
    ask_new();
    EXPECT_EQ(fault(), ViewFault::damaged);
}

}  // namespace view_test
}  // namespace raftbus::testing
