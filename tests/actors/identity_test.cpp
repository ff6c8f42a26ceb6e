// SPDX-License-Identifier: MPL-2.0
// Data directories and the cluster's id, at the replicator: how a cluster is formed, how members
// are bound to their directories, and when a new node may vote.

#include <gtest/gtest.h>

#include "actors/election/vote_tally.hpp"
#include "actors/replicator/replicator.hpp"
#include "base/crc32c.hpp"
#include "storage/commands/command_body.hpp"
#include "tests/testing/commands.hpp"
#include "tests/testing/fake_context.hpp"

namespace raftbus::testing {
namespace identity_test {

constexpr Address at(std::uint32_t node, ActorName actor) {
    return {NodeId(node), actor};
}
constexpr std::uint64_t kOwn = 101, kTwo = 102, kThree = 103;

class Forming : public ::testing::Test {
protected:
    Forming() {
        options_.disk = kOwn;
        options_.members = {{NodeId(1)}, {NodeId(2)}, {NodeId(3)}};
        context_.next_random = 41;
        replicator_.emplace(context_, options_, kCommandPolicy, RecoveredLog{}, LogIndex(),
                            WallTime());
        replicator_->start();
    }
    void give(const AnyMessage& message, Address from) {
        Envelope envelope;
        envelope.from = from;
        envelope.to = context_.self();
        ASSERT_TRUE(replicator_->receive(envelope, message));
        replicator_->on_drained();
    }
    void lead() {
        give(Fence{Term(1)}, at(1, ActorName::election));
        give(TermSaved{Term(1)}, at(1, ActorName::election));
        give(Lead{Term(1)}, at(1, ActorName::election));
    }
    // Storage has written what was appended.
    void sync() {
        for (const Append& append : context_.take<Append>())
            give(Appended{append.request}, at(1, ActorName::storage));
    }
    void matched(std::uint32_t node, std::uint64_t disk) {
        give(AppendEntriesReply{Term(1), Matched{replicator_->log().last().index}, disk},
             at(node, ActorName::replicator));
    }
    void propose() {
        std::string body;
        append_command(body, set("k", ""));
        give(Propose{Term(1), ProposalNumber(1), 1, crc32c(body), SharedBytes::copy(body)},
             at(1, ActorName::gateway));
    }
    void settle(std::uint32_t node, std::uint64_t disk) {
        for (int i = 0; i < 4; ++i) {
            sync();
            matched(node, disk);
        }
    }
    void speaks(std::uint32_t node, std::uint64_t cluster = 0) {
        give(PeerSpeaks{NodeId(node), kVersions.oldest, kVersions.newest, cluster},
             at(1, ActorName::bus));
    }
    const Configuration& now() const {
        return replicator_->log().configurations().in_force().configuration;
    }
    // Whether the log status lets election vote.
    bool votes() {
        context_.take<Fenced>();
        give(Fence{replicator_->fence()}, at(1, ActorName::election));
        const auto fenced = context_.take<Fenced>();
        return !std::get<LogStatus>(fenced.at(0).outcome).forgetful;
    }

    FakeContext context_{at(1, ActorName::replicator)};
    RaftOptions options_;
    std::optional<Replicator> replicator_;
};

TEST_F(Forming, TheFirstLeaderDrawsAnIdOnceAMajorityAnswers) {
    lead();
    sync();
    EXPECT_EQ(now().cluster, 0u);
    EXPECT_EQ(replicator_->log().commit(), LogIndex(0)) << "the leader alone is not a majority";
    matched(2, kTwo);
    EXPECT_EQ(now().cluster, 42u);
    EXPECT_EQ(now().disk_of(NodeId(1)), kOwn);
    EXPECT_EQ(now().disk_of(NodeId(2)), kTwo);
    EXPECT_EQ(now().disk_of(NodeId(3)), 0u) << "not heard yet";
    EXPECT_FALSE(now().formed) << "not committed yet";
    settle(2, kTwo);
    EXPECT_TRUE(now().formed);
}

TEST_F(Forming, OnlyTheBoundDirectoryConfirmsItsOwnRead) {  // L5
    lead();
    settle(2, kTwo);
    const auto answered_at_once = [&](std::uint32_t node, std::uint64_t disk) {
        give(ReadIndex{.read = ReadNumber(disk), .asker_term = Term(1), .disk = disk},
             at(node, ActorName::replicator));
        return !context_.take<ReadIndexReply>().empty();
    };
    EXPECT_FALSE(answered_at_once(2, kTwo + 100)) << "the directory was replaced";
    EXPECT_FALSE(answered_at_once(3, kThree)) << "node 3 is not bound yet";
    EXPECT_TRUE(answered_at_once(2, kTwo));
}

TEST_F(Forming, ProposalsWaitUntilItIsFormed) {
    lead();
    propose();
    EXPECT_EQ(replicator_->log().last().index, LogIndex(1)) << "only the no-op";
    EXPECT_TRUE(context_.take<ProposeRefused>().empty());
    settle(2, kTwo);
    EXPECT_GT(replicator_->log().last().index, LogIndex(3));
}

TEST_F(Forming, AMemberCountsOnceItIsBound) {
    lead();
    settle(2, kTwo);
    matched(3, kThree);
    EXPECT_EQ(now().disk_of(NodeId(3)), kThree) << "bound when it answers";
    settle(3, kThree);
    EXPECT_EQ(replicator_->log().commit(), replicator_->log().last().index);
}

TEST_F(Forming, AMemberDoesNotCountWithAnotherDirectory) {
    lead();
    settle(2, kTwo);
    const LogIndex before = replicator_->log().commit();
    propose();
    ASSERT_GT(replicator_->log().last().index, before);
    sync();
    matched(2, 999);
    EXPECT_EQ(replicator_->log().commit(), before)
        << "the new directory has acknowledged nothing before";
    matched(2, kTwo);
    EXPECT_GT(replicator_->log().commit(), before);
}

// An old copy of its volume was restored, say.
TEST_F(Forming, APeerThatLostAcknowledgedEntriesCountsOnceItHasThemAgain) {
    lead();
    settle(2, kTwo);
    const LogIndex had = replicator_->log().last().index;
    give(PeerLost{NodeId(2)}, at(1, ActorName::bus));
    give(PeerUp{NodeId(2)}, at(1, ActorName::bus));
    give(AppendEntriesReply{Term(1), Conflict{had, {}}, kTwo}, at(2, ActorName::replicator));
    const auto probe = context_.take<AppendEntries>();
    ASSERT_FALSE(probe.empty());
    give(AppendEntriesReply{Term(1), Conflict{probe.back().previous.index, {}}, kTwo},
         at(2, ActorName::replicator));
    const auto again = context_.take<AppendEntries>();
    ASSERT_FALSE(again.empty());
    EXPECT_EQ(again.back().previous.index, LogIndex(0))
        << "it is sent everything from the beginning";
    propose();
    sync();
    EXPECT_EQ(replicator_->log().commit(), had);
    matched(2, kTwo);
    EXPECT_GT(replicator_->log().commit(), had);
}

TEST_F(Forming, AQuorumBeginsAtTheOldestSupportedVersion) {
    lead();
    speaks(2);
    settle(2, kTwo);
    EXPECT_EQ(now().version, kVersions.oldest);
    speaks(3);
    EXPECT_EQ(now().version, kVersions.newest);
}

// The log of the first release has commands, but no configuration.
TEST_F(Forming, AnOldLogGetsItsIdOnlyWithAQuorumOfDirectories) {
    const EntryId last{LogIndex(100), Term(1)};
    replicator_.emplace(context_, options_, kCommandPolicy, RecoveredLog{{Term(1), {}}, last, last},
                        last.index, WallTime());
    replicator_->start();
    give(Fence{Term(2)}, at(1, ActorName::election));
    give(TermSaved{Term(2)}, at(1, ActorName::election));
    give(Lead{Term(2)}, at(1, ActorName::election));
    const AppendEntriesReply no_op_stored{Term(2), Matched{last.index.next()}, kTwo};
    give(no_op_stored, at(2, ActorName::replicator));
    EXPECT_EQ(now().version, 1u) << "the no-op is not committed";
    context_.pass(options_.election_timeout_min * 2);
    sync();
    ASSERT_EQ(replicator_->log().commit(), last.index.next());
    EXPECT_EQ(now().cluster, 0u) << "node 2 has been silent, and would not be bound";
    give(no_op_stored, at(2, ActorName::replicator));
    EXPECT_NE(now().cluster, 0u);
    EXPECT_EQ(now().disk_of(NodeId(2)), kTwo);
    EXPECT_EQ(now().version, kVersions.oldest);
}

TEST_F(Forming, NoChangeLeavesTheMajorityToAVoterThatCouldNotVote) {
    lead();
    settle(2, kTwo);
    const auto demotion_begins = [&] {
        give(ChangeMembers{ChangeNumber(1), {ChangeKind::demote, {NodeId(2)}}},
             at(1, ActorName::gateway));
        return now().joint();
    };
    EXPECT_FALSE(demotion_begins()) << "node 3 has never answered";
    EXPECT_EQ(context_.take<ChangeRefused>().at(0).why, Refusal::busy);
    give(HeartbeatReply{.term = Term(1), .round = Round(1), .disk = kThree},
         at(3, ActorName::replicator));
    settle(2, kTwo);
    ASSERT_EQ(now().disk_of(NodeId(3)), kThree);
    EXPECT_FALSE(demotion_begins()) << "it is bound, but its log is empty";
    matched(3, kThree);
    EXPECT_TRUE(demotion_begins());
}

TEST_F(Forming, ANewNodeAsksBeforeItVotes) {
    EXPECT_FALSE(votes());
    speaks(2);
    EXPECT_FALSE(votes()) << "node 3 has not been heard";
    speaks(3);
    EXPECT_TRUE(votes());
}

TEST_F(Forming, ANewNodeWaitsForEveryPeerAndNamesTheSilentOnes) {
    speaks(2);
    context_.run(*replicator_, 1min);
    EXPECT_FALSE(votes());
    EXPECT_EQ(context_.take<FoundersAwaited>().back().nodes, std::vector{NodeId(3)});
    speaks(3);
    context_.run(*replicator_, 1s);
    EXPECT_TRUE(votes());
    EXPECT_TRUE(context_.take<FoundersAwaited>().back().nodes.empty());
}

TEST(Newcomer, WithFoundWithQuorumItWaitsOnlyForAWhile) {
    const RaftOptions options{.members = {{NodeId(1)}, {NodeId(2)}}, .found_with_quorum = true};
    const Newcomer newcomer(options, NodeId(1), Moment());
    EXPECT_FALSE(newcomer.may_form(Moment()));
    EXPECT_TRUE(newcomer.may_form(Moment() + Newcomer::kPatience * options.election_timeout_max));
}

TEST_F(Forming, ANewNodeThatMeetsAClusterDoesNotFormAnother) {
    speaks(2);
    speaks(3, 77);
    context_.pass(1h);
    EXPECT_FALSE(votes());
}

TEST_F(Forming, ANewNodeThatIsKeptOutTakesNoPart) {
    speaks(2);
    speaks(3);
    give(KeptOut{NodeId(2)}, at(1, ActorName::bus));
    EXPECT_FALSE(votes());
    give(Fence{Term(5)}, at(1, ActorName::election));
    give(TermSaved{Term(5)}, at(1, ActorName::election));
    give(Heartbeat{Term(5), LogIndex(0), Round(1)}, at(2, ActorName::replicator));
    EXPECT_TRUE(context_.take<HeartbeatReply>().empty()) << "nor does it follow a leader";
}

TEST(BoundVotes, CountWithTheDirectoryThatTheVoterIsBoundTo) {
    Configuration now = configuration_of({{NodeId(1)}, {NodeId(2)}, {NodeId(3)}});
    now.cluster = 77;
    now.version = kVersions.oldest;
    now.members[0].disk = kOwn;
    now.members[1].disk = kTwo;
    VoteTally tally(now);
    tally.count(NodeId(1), true, kOwn);
    tally.count(NodeId(3), true, kThree);
    EXPECT_FALSE(tally.won()) << "it is bound to no directory";
    tally.count(NodeId(2), true, 999);
    EXPECT_FALSE(tally.won()) << "it was emptied";
    tally.count(NodeId(2), true, kTwo);
    EXPECT_TRUE(tally.won());
}

}  // namespace identity_test
}  // namespace raftbus::testing
