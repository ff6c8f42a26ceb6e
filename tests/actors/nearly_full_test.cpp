// SPDX-License-Identifier: MPL-2.0
// The last room in the logs is kept for deletions.
#include <gtest/gtest.h>

#include "actors/replicator/replicator.hpp"
#include "storage/commands/command_body.hpp"
#include "storage/commands/transaction.hpp"
#include "tests/testing/commands.hpp"
#include "tests/testing/fake_context.hpp"
#include "tests/testing/makers.hpp"
#include "tests/testing/stage.hpp"

namespace raftbus::testing {
namespace nearly_full_test {

// Node 1 of three. The test plays all other actors.
class NearlyFull : public ::testing::Test {
protected:
    static constexpr Term kTerm{1};

    NearlyFull() {
        actor.start();
        give(Fence{kTerm}, election(1));
        give(TermSaved{kTerm}, election(1));
    }
    void give(const AnyMessage& message, Address sender) {
        ASSERT_TRUE(actor.receive(from(sender), message));
        actor.on_drained();
    }
    void peer_says(std::uint32_t peer, bool nearly_full, std::optional<std::uint64_t> room = {},
                   LogIndex match = LogIndex(1)) {
        give(AppendEntriesReply{kTerm, Matched{match}, 0, nearly_full, room}, replicator(peer));
    }
    std::optional<Refusal> refusal_of(std::initializer_list<Command> commands) {
        std::string body;
        for (const Command& command : commands) append_command(body, command);
        give(Propose{kTerm, proposal = proposal.next(), static_cast<std::uint32_t>(commands.size()),
                     crc32c(body), SharedBytes::copy(body)},
             {NodeId(1), ActorName::gateway});
        const auto refused = node.take<ProposeRefused>();
        return refused.empty() ? std::nullopt : std::optional(refused.at(0).why);
    }
    bool takes(std::initializer_list<Command> commands) {
        const auto refusal = refusal_of(commands);
        EXPECT_EQ(refusal.value_or(Refusal::no_space), Refusal::no_space);
        return !refusal;
    }
    // Both peers answer heartbeats, and have stored the log up to `match`.
    void pass(Duration time, LogIndex match) {
        for (Duration passed{}; passed < time; passed += options.heartbeat) {
            for (const std::uint32_t peer : {2, 3}) peer_says(peer, true, 1'000, match);
            node.run(actor, options.heartbeat);
            for (const Append& append : node.take<Append>())
                give(AppendRefused{append.request}, storage(1));
        }
    }

    FakeContext node{replicator(1)};
    RaftOptions options = stage_options(3);
    Replicator actor{node,       options,    kCommandPolicy,       RecoveredLog{},
                     LogIndex(), WallTime(), StoredConfiguration{}};
    ProposalNumber proposal;
};

TEST_F(NearlyFull, ALeaderTakesOnlyDeletionsWhileNoMajorityHasRoom) {
    give(Lead{kTerm}, election(1));
    peer_says(2, true);
    peer_says(3, false);
    EXPECT_TRUE(takes({set("k", "v")})) << "nodes 1 and 3 have room";
    peer_says(3, true);
    EXPECT_FALSE(takes({set("k", "v")}));
    EXPECT_FALSE(takes({erase("k"), set("k", "v")}));
    EXPECT_TRUE(takes({open_session(), erase("k")}));
    give(HeartbeatReply{.term = kTerm, .round = Round(1)}, replicator(2));
    EXPECT_TRUE(takes({set("k", "v")})) << "node 2 has room again";
}

TEST_F(NearlyFull, TheRoomOfAPeerThatIsSilentOrAwayDoesNotCount) {
    give(Lead{kTerm}, election(1));
    EXPECT_TRUE(takes({set("k", "v")})) << "no disk is known to be short";
    give(LogRoom{true}, storage(1));
    peer_says(2, false);
    EXPECT_EQ(refusal_of({set("k", "v")}), Refusal::transferring) << "node 3 may still answer";
    node.pass(options.election_timeout_min + 1ms);
    peer_says(2, false);
    EXPECT_FALSE(takes({set("k", "v")}));
    peer_says(3, false);
    EXPECT_TRUE(takes({set("k", "v")}));
    give(PeerLost{NodeId(3)}, {NodeId(1), ActorName::bus});
    EXPECT_FALSE(takes({set("k", "v")}));
    give(LogRoom{false}, storage(1));
    EXPECT_TRUE(takes({set("k", "v")}));
}

TEST_F(NearlyFull, HeartbeatsHaveTheAlarmsOfAllMembers) {
    give(Lead{kTerm}, election(1));
    for (const bool full : {true, false}) {
        give(LogRoom{full}, storage(1));
        peer_says(3, full);
        node.run(actor, options.heartbeat);
        std::vector<NodeAlarm> expected;
        if (full) expected = {{NodeId(1), AlarmCause::disk}, {NodeId(3), AlarmCause::disk}};
        EXPECT_TRUE(node.take<Heartbeat>().back().alarms == expected);
    }
}

TEST_F(NearlyFull, RenewalsAreTakenLikeDeletions) {
    give(Lead{kTerm}, election(1));
    for (const std::uint32_t peer : {2, 3}) peer_says(peer, true);
    EXPECT_TRUE(takes({testing::encoded(commands::RenewLeases{{7}})}));
}

TEST_F(NearlyFull, ALeaderAppendsNoMoreThanAMajorityCanStore) {
    give(Lead{kTerm}, election(1));
    for (const std::uint32_t peer : {2, 3}) peer_says(peer, false, 1'000);
    const std::string large(600, 'x');
    EXPECT_FALSE(takes({set("k", large + large)}));
    EXPECT_TRUE(takes({set("k", large)}));
    EXPECT_FALSE(takes({set("k", large)})) << "the first one is still outstanding";
    EXPECT_EQ(refusal_of({erase(large)}), Refusal::busy);
    node.run(actor, options.heartbeat);
    EXPECT_TRUE(node.take<Heartbeat>().back().room_wanted);
}

TEST_F(NearlyFull, ALeaderElectedByAFullNodeWaitsForItsPeersBeforeItTakesWrites) {
    give(Lead{kTerm, /*nearly_full=*/true}, election(1));
    EXPECT_EQ(refusal_of({set("k", "v")}), Refusal::transferring);
    peer_says(2, true);
    peer_says(3, false);
    EXPECT_TRUE(takes({set("k", "v")}));
}

TEST_F(NearlyFull, AFullLeaderHandsOverOnlyToANodeThatHasStoredMoreAndBacksOff) {
    give(Lead{kTerm}, election(1));
    pass(5s, LogIndex(0));
    EXPECT_FALSE(std::as_const(actor).leading()->hands_over());
    EXPECT_TRUE(node.take<TimeoutNow>().empty());
    pass(10s, LogIndex(1));
    EXPECT_EQ(node.take<TimeoutNow>().size(), 4U) << "after 0, 1, 3 and 7 seconds";
}

TEST_F(NearlyFull, ARefusedEntryIsEssentialUntilOthersCommitIt) {
    const auto refuse = [this] {
        const Append append = node.take<Append>().at(0);
        give(AppendRefused{append.request}, storage(1));
        node.run(actor, options.heartbeat);
        return append.essential;
    };
    give(Lead{kTerm}, election(1));
    EXPECT_FALSE(refuse()) << "the first attempt is an ordinary one";
    EXPECT_TRUE(refuse());
    for (const std::uint32_t peer : {2, 3}) peer_says(peer, false);
    refuse();  // This attempt was sent before the entry was committed.
    EXPECT_FALSE(refuse());
}

TEST_F(NearlyFull, AFollowerTellsItsLeaderAndTriesToMakeRoom) {
    give(LogRoom{true}, storage(1));
    EXPECT_EQ(node.take<FlushState>().size(), 1U);
    give(Heartbeat{kTerm, LogIndex(), Round(1)}, replicator(2));
    EXPECT_TRUE(node.take<HeartbeatReply>().at(0).nearly_full);
    give(AppendEntries{kTerm, EntryId{}}, replicator(2));
    EXPECT_TRUE(node.take<AppendEntriesReply>().at(0).nearly_full);
    node.run(actor, 1'100ms);
    EXPECT_EQ(node.take<FlushState>().size(), 1U) << "more may be applied by now";
}

TEST(LastRoom, IsForTransactionsThatSetNothing) {
    const auto may = [](StepKind then, StepKind otherwise) {
        std::string packed;
        append_transaction(packed, {.then = {{.kind = then, .key = "a"}},
                                    .otherwise = {{.kind = otherwise, .key = "b"}}});
        return may_use_last_room(transaction(packed));
    };
    EXPECT_TRUE(may(StepKind::erase_range, StepKind::get));
    EXPECT_TRUE(may(StepKind::count, StepKind::erase));
    EXPECT_TRUE(may(StepKind::get, StepKind::get));
    for (const StepKind grows : {StepKind::set, StepKind::increment, StepKind::append})
        EXPECT_FALSE(may(StepKind::erase, grows));
}

}  // namespace nearly_full_test
}  // namespace raftbus::testing
