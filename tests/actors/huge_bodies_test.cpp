// SPDX-License-Identifier: MPL-2.0
// Huge bodies travel in pieces, ahead of their entries; heavy loads wait for what is behind.
#include <gtest/gtest.h>

#include "actors/replicator/replicator.hpp"
#include "base/crc32c.hpp"
#include "storage/commands/command_body.hpp"
#include "tests/testing/commands.hpp"
#include "tests/testing/fake_context.hpp"
#include "tests/testing/makers.hpp"
#include "tests/testing/stage.hpp"

namespace raftbus::testing {
namespace huge_bodies_test {

// Node 1 leads three, and its no-op is committed. The test plays all other actors.
class HugeBodies : public ::testing::Test {
protected:
    static constexpr std::size_t kSmall = 10, kLarge = 2'000, kHuge = 10'000;
    static constexpr Term kTerm{2};

    void lead() {
        options.pieces = {kHuge, 1'000};
        options.throttle.round_bytes = kLarge;
        Configuration configuration = configuration_of(options.members);
        configuration.version = kVersions.newest;
        configuration.incarnation.id = 7;
        const EntryId first{LogIndex(1), Term(1)};
        actor.emplace(node, options, kCommandPolicy, RecoveredLog{{Term(1), {}}, first, first},
                      first.index, WallTime(),
                      StoredConfiguration{first.index,
                                          SharedBytes::own(encode_configuration(configuration))});
        actor->start();
        give(Fence{kTerm}, election(1));
        give(TermSaved{kTerm}, election(1));
        give(Lead{kTerm}, election(1));
        acknowledge({2, 3});
        node.sent.clear();
    }
    void give(const AnyMessage& message, Address sender) {
        ASSERT_TRUE(actor->receive(from(sender), message));
        actor->on_drained();
    }
    static Propose proposal(std::uint64_t number, const Command& command) {
        std::string body;
        append_command(body, command);
        return {kTerm, ProposalNumber(number), 1, crc32c(body), SharedBytes::copy(body)};
    }
    void propose(std::uint64_t number, std::size_t bytes) {
        give(proposal(number, set("k", std::string(bytes, 'v'))), {NodeId(1), ActorName::gateway});
    }
    void acknowledge(std::initializer_list<std::uint32_t> peers) {
        const LogIndex last = actor->log().last().index;
        for (const Append& append : node.take<Append>()) give(Appended{append.request}, storage(1));
        for (const std::uint32_t peer : peers)
            give(AppendEntriesReply{kTerm, Matched{last}}, replicator(peer));
    }
    void has_body(std::uint32_t who, std::uint64_t number = 1) {
        const BodyName name{NodeId(1), ProposalNumber(number)};
        if (who == 1) return give(Sideloaded{name}, storage(1));
        give(BodyPieceReply{kTerm, name, kHuge, true}, replicator(who));
    }
    std::uint64_t appended() const { return actor->log().last().index.value - 2; }

    FakeContext node{replicator(1)};
    RaftOptions options = stage_options(3);
    std::optional<Replicator> actor;
};

TEST_F(HugeBodies, OtherWritesPassOneAndItsEntryComesWithoutIt) {
    lead();
    propose(1, kHuge);
    EXPECT_EQ(node.take<BodyPiece>().size(), 2 * BodyTransfer::kPiecesInFlight);
    propose(2, kSmall);
    EXPECT_EQ(appended(), 1U);
    node.sent.clear();
    for (const std::uint32_t who : {1, 2, 3}) has_body(who);
    EXPECT_EQ(appended(), 2U);
    const auto sent = node.take<AppendEntries>();
    ASSERT_EQ(sent.size(), 2U);
    EXPECT_TRUE(sent[0].batches.at(0).body.empty());
}

TEST_F(HugeBodies, ASlowLinkCausesNeitherRepeatsNorALostQuorum) {
    lead();
    propose(1, kHuge);
    node.sent.clear();
    for (int i = 0; i < 100; ++i) {
        for (const NodeId peer : {NodeId(2), NodeId(3)})
            give(PeerBusy{peer}, {NodeId(1), ActorName::bus});
        node.run(*actor, options.heartbeat);
    }
    EXPECT_TRUE(node.take<BodyPiece>().empty());
    EXPECT_TRUE(node.take<QuorumLost>().empty());
    node.run(*actor, 2 * options.election_timeout_min);
    EXPECT_FALSE(node.take<QuorumLost>().empty());
}

TEST_F(HugeBodies, APeerThatAcknowledgesNothingIsSentOnlyAFew) {
    options.throttle.enabled = false;
    lead();
    for (std::uint64_t number = 1; number <= 9; ++number) {
        propose(number, kHuge);
        for (const std::uint32_t who : {1, 2, 3}) has_body(who, number);
        acknowledge({2});
    }
    EXPECT_EQ(node.take<AppendEntries>().size(), 9U + 4U);
}

TEST_F(HugeBodies, ASilentPeerIsWaitedForAsLongAsTheMajorityTook) {
    lead();
    propose(1, kHuge);
    node.pass(20ms);
    for (const std::uint32_t who : {1, 2}) has_body(who);
    EXPECT_EQ(appended(), 0U);
    node.run(*actor, options.heartbeat);
    EXPECT_EQ(appended(), 1U);
}

TEST_F(HugeBodies, OneThatWaitsIsKnownHoweverManyPassIt) {
    lead();
    propose(1, kHuge);
    for (std::uint64_t i = 0; i <= ProposalDedup::kRememberedMax; ++i) propose(2 + i, kSmall);
    propose(1, kHuge);
    for (const std::uint32_t who : {1, 2, 3}) has_body(who);
    propose(1, kHuge);
    EXPECT_EQ(node.take<Sideload>().size(), 1U);
}

TEST_F(HugeBodies, ThoseThatWaitAreBoundedAndLeaveRoomForSmallWrites) {
    options.uncommitted_bytes_max = kHuge;
    lead();
    propose(1, kHuge);
    propose(2, kHuge);
    propose(3, kSmall);
    EXPECT_EQ(node.take<ProposeRefused>(),
              (std::vector{ProposeRefused{ProposalNumber(2), Refusal::busy}}));
}

TEST_F(HugeBodies, NoMoreAreTakenWhileOneHasWaitedLong) {
    lead();
    propose(1, kHuge);
    node.pass(options.pieces.wait_max + 1ms);
    propose(2, kHuge);
    EXPECT_EQ(node.take<ProposeRefused>().at(0).why, Refusal::busy);
}

// Seed 2017694, of 6 nodes.
TEST_F(HugeBodies, OneMayBecomeAPeersNextWhileTheLogIsReadForIt) {
    options.tail_bytes_max = 0;
    lead();
    give(PeerLost{NodeId(3)}, {NodeId(1), ActorName::bus});
    propose(2, kSmall);
    propose(1, kHuge);
    for (const std::uint32_t who : {1, 2}) has_body(who);
    const auto batches = actor->log().tail().batches_from(LogIndex(3), UINT64_MAX);
    acknowledge({2});
    give(PeerUp{NodeId(3)}, {NodeId(1), ActorName::bus});
    for (const std::uint64_t index : {2, 3})
        give(AppendEntriesReply{kTerm, Matched{LogIndex(index)}}, replicator(3));
    node.take<BodyPiece>();
    give(LogRead{node.take<ReadLog>().at(0).request, LogIndex(2), LogIndex(4), batches},
         storage(1));
    EXPECT_FALSE(node.take<BodyPiece>().empty());
}

TEST_F(HugeBodies, AProposalWithoutItsBodyOrWithAWrongChecksumIsRefused) {
    lead();
    const std::string value(kSummedOnceFrom, 'v');
    Command command = set("k", value);
    command.value_crc = crc32c(value) + 1;
    give(proposal(1, command), {NodeId(2), ActorName::gateway});
    EXPECT_EQ(node.take<ProposeRefused>().at(0).why, Refusal::unsupported);
    give(Propose{kTerm, ProposalNumber(2), 1, 0, {}}, {NodeId(2), ActorName::gateway});
    EXPECT_EQ(node.take<ProposeRefused>().at(0).why, Refusal::body_missing);
}

TEST_F(HugeBodies, LargeValuesRestWhileGarbagePilesUpAndSmallOnesDoNot) {
    lead();
    give(HeartbeatReply{.term = kTerm, .round = Round(1), .overloaded = true}, replicator(3));
    for (const std::uint64_t number : {1, 2, 3, 4}) propose(number, kLarge);
    propose(5, kSmall);
    node.pass(10ms);
    acknowledge({2, 3});
    node.run(*actor, 9ms);
    EXPECT_EQ(appended(), 2U);
    node.run(*actor, 1ms);
    EXPECT_EQ(appended(), 3U);
    give(HeartbeatReply{.term = kTerm, .round = Round(1)}, replicator(3));
    EXPECT_EQ(appended(), 5U);
}

TEST_F(HugeBodies, TheyRestForAFollowerThatIsBehindUnlessItIsStuck) {
    options.in_flight_bytes_max = 1;
    lead();
    for (const std::uint64_t number : {1, 2}) {
        propose(number, kLarge);
        acknowledge({2});
    }
    for (const std::uint64_t number : {3, 4, 5}) propose(number, kLarge);
    EXPECT_EQ(appended(), 3U);
    node.pass(2s);
    actor->on_drained();
    EXPECT_EQ(appended(), 5U);
}

TEST(BodyReceiver, HoldsOneBodyOfAFewSendersForAWhile) {
    FakeContext node{replicator(1)};
    BodyReceiver bodies(node);
    const auto taken = [&](std::uint32_t sender, std::uint64_t size) {
        bodies.on({Term(1), {}, size, 0, SharedBytes::copy("ab")},
                  {NodeId(sender), ActorName::gateway});
        const auto replies = node.take<BodyPieceReply>();
        return !replies.empty() && replies[0].received == 2;
    };
    EXPECT_FALSE(taken(2, 1));
    EXPECT_FALSE(taken(2, BodyReceiver::kBodyBytesMax + 1));
    for (std::uint32_t i = 0; i < BodyReceiver::kSendersMax; ++i) EXPECT_TRUE(taken(2 + i, 3));
    EXPECT_FALSE(bodies.take(NodeId(2), {})) << "it is not whole";
    EXPECT_FALSE(taken(9, 2));
    node.pass(BodyReceiver::kKeepFor + 1ms);
    bodies.forget_old();
    EXPECT_TRUE(taken(9, 2));
    EXPECT_EQ(bodies.take(NodeId(9), {}), SharedBytes::copy("ab"));
}

TEST(SlowFollowers, AfterASnapshotTheLogWaitsAsLongAsTheFollowerGains) {
    std::map<NodeId, PeerProgress> peers{{NodeId(2), PeerProgress(LogIndex(2), Moment())}};
    SlowFollowers slow;
    LogIndex flushed;
    const auto flush = [&] { return slow.compact_to(flushed = flushed.next(), peers, Moment()); };
    for (int i = 0; i < 30; ++i) flush();
    slow.installed(NodeId(2), LogIndex(1));
    EXPECT_EQ(flush(), LogIndex(1));
    peers.begin()->second.matched(LogIndex(20));
    for (std::size_t i = 0; i <= SlowFollowers::kFlushesMax; ++i) EXPECT_EQ(flush(), LogIndex(20));
    EXPECT_GT(flush(), LogIndex(30));
}

TEST(SnapshotSender, HoldsTheLogDuringALongInstallButNotWithoutBound) {
    FakeContext node{replicator(1)};
    const RaftOptions options;
    SnapshotSender sender(node, options, Term(1));
    sender.begin(NodeId(2), LogIndex(5));
    node.pass(1s);
    sender.drained();
    const SnapshotName snapshot{{LogIndex(5), Term(1)}, 7, 2};
    sender.on(SnapshotRead{NodeId(2), snapshot, 0, 0, SharedBytes::copy("s")});
    node.pass(20s);
    EXPECT_FALSE(sender.holds_log_at());
    sender.on(InstallSnapshotReply{Term(1), snapshot, 1, false}, NodeId(2));
    node.pass(60s);
    EXPECT_EQ(sender.holds_log_at(), LogIndex(5));
    sender.log_grew(2ULL << 30);
    EXPECT_FALSE(sender.holds_log_at());
}

}  // namespace huge_bodies_test
}  // namespace raftbus::testing
