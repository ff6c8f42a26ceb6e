// SPDX-License-Identifier: MPL-2.0
// Which followers a busy leader serves at once, when the others get their entries, and which
// followers confirm a read.

#include <gtest/gtest.h>

#include <set>

#include "actors/election/election.hpp"
#include "actors/replicator/replicator.hpp"
#include "base/crc32c.hpp"
#include "storage/commands/command_body.hpp"
#include "tests/testing/fake_context.hpp"
#include "tests/testing/makers.hpp"
#include "tests/testing/stage.hpp"

namespace raftbus::testing {
namespace follower_pacer_test {

using Nodes = std::set<std::uint32_t>;

constexpr Duration kDelay = 10ms;
constexpr Term kTerm{1};

// Node 1 leads. The test plays its other actors and its followers.
class BusyLeader : public ::testing::Test {
protected:
    void lead(std::uint32_t nodes = 3, Duration delay = kDelay, const Nodes& learners = {}) {
        options_ = stage_options(nodes);
        for (const std::uint32_t node : learners) options_.members.at(node - 1).voter = false;
        options_.pacing.delay = delay;
        replicator_.emplace(context_, options_, kCommandPolicy, RecoveredLog(), LogIndex(0),
                            WallTime());
        replicator_->start();
        give(Fence{kTerm}, election(1));
        give(TermSaved{kTerm}, election(1));
        give(Lead{kTerm}, election(1));
        for (std::uint32_t node = 2; node <= nodes; ++node) followers_.insert(node);
        collect();
        answer(followers_);
    }
    // Lower ids answer first.
    void become_busy() {
        for (std::uint32_t i = 0; i < options_.pacing.burst_messages; ++i) answer(write());
    }

    // These methods return the followers that were sent entries or a heartbeat.
    Nodes write(std::uint32_t origin = 1, std::size_t value_bytes = 0) {
        std::string body;
        const std::string value(value_bytes, 'v');
        append_command(body, {.kind = CommandKind::set, .key = "key", .value = value});
        const std::uint32_t crc = crc32c(body);
        proposal_ = proposal_.next();
        give(Propose{kTerm, proposal_, 1, crc, SharedBytes::own(std::move(body))}, gateway(origin));
        return collect();
    }
    Nodes read() {
        read_ = read_.next();
        give(ReadIndex{read_}, gateway(1));
        return collect();
    }
    Nodes read_at(std::uint32_t asker, Term term = kTerm) {
        read_ = read_.next();
        give(ReadIndex{.read = read_, .asker_term = term}, replicator(asker));
        return collect();
    }
    Nodes pass(Duration time) {
        context_.run(*replicator_, time);
        return collect();
    }
    // The followers acknowledge all that they were sent, one after the other.
    void answer(const Nodes& nodes) {
        for (const std::uint32_t node : nodes) {
            const auto [index, round] = received_[node];
            context_.pass(1us);
            give(AppendEntriesReply{kTerm, Matched{index}}, replicator(node));
            give(HeartbeatReply{kTerm, round, index, index}, replicator(node));
            collect();
        }
    }

    void give(const AnyMessage& message, Address sender) {
        ASSERT_TRUE(replicator_->receive(from(sender), message));
        replicator_->on_drained();
    }
    Nodes collect() {
        for (const Append& append : context_.take<Append>())
            give(Appended{append.request}, storage(1));
        Nodes served;
        for (const auto& [to, message] : std::exchange(context_.sent, {})) {
            reads_answered_ += message.is<ReadIndexReply>();
            if (const auto* entries = message.get_if<AppendEntries>())
                received_[to.node.value].index = entries->batches.back().header.last();
            else if (const auto* heartbeat = message.get_if<Heartbeat>())
                received_[to.node.value].round = heartbeat->round;
            else
                continue;
            served.insert(to.node.value);
        }
        return served;
    }
    LogIndex last() const { return replicator_->log().last().index; }
    bool all_committed() const { return replicator_->log().commit() == last(); }

    struct Received {
        LogIndex index;
        Round round;
    };
    FakeContext context_{replicator(1)};
    RaftOptions options_;
    std::optional<Replicator> replicator_;
    Nodes followers_;
    std::map<std::uint32_t, Received> received_;
    ProposalNumber proposal_;
    ReadNumber read_;
    int reads_answered_ = 0;
};

TEST_F(BusyLeader, SendsAShortBurstToAllFollowers) {
    lead();
    for (std::uint32_t i = 0; i < options_.pacing.burst_messages; ++i) {
        EXPECT_EQ(write(), (Nodes{2, 3})) << i;
        answer({2, 3});
    }
    EXPECT_EQ(write(), Nodes{2});
}

TEST_F(BusyLeader, CommitsWithAQuorumAndSendsTheRestAfterTheDelay) {
    lead();
    become_busy();
    for (int i = 0; i < 5; ++i) {
        EXPECT_EQ(write(), Nodes{2});
        EXPECT_FALSE(all_committed());
        answer({2});
        EXPECT_TRUE(all_committed());
    }
    EXPECT_EQ(pass(kDelay / 2), Nodes{});
    EXPECT_EQ(pass(kDelay / 2), Nodes{3});
    EXPECT_EQ(received_[3].index, last());
}

TEST_F(BusyLeader, TellsACommitOnceIfNoEntriesCarryIt) {
    lead();
    options_.pacing.commit_delay = 2ms;
    answer(write());
    EXPECT_EQ(pass(1ms), Nodes{});
    answer(write());
    EXPECT_EQ(pass(1500us), Nodes{}) << "the second write has carried the first commit";
    EXPECT_EQ(pass(1ms), (Nodes{2, 3}));
    EXPECT_EQ(pass(10ms), Nodes{});
}

TEST_F(BusyLeader, DefersNobodyWithoutADelay) {
    lead(3, 0ms);
    become_busy();
    EXPECT_EQ(write(), (Nodes{2, 3}));
    EXPECT_EQ(read(), (Nodes{2, 3}));
}

TEST_F(BusyLeader, DefersForAtMostAQuarterOfTheHeartbeat) {
    lead(3, 1h);
    become_busy();
    answer(write());
    EXPECT_EQ(pass(options_.heartbeat / 4), Nodes{3});
}

TEST_F(BusyLeader, OfFiveNodesServesTwoFollowers) {
    lead(5);
    become_busy();
    EXPECT_EQ(write(), (Nodes{2, 3}));
    answer({2, 3});
    EXPECT_TRUE(all_committed());
}

TEST_F(BusyLeader, PrefersTheFollowerThatAnswersFirst) {
    lead();
    for (std::uint32_t i = 0; i < options_.pacing.burst_messages; ++i) {
        write();
        answer({3});
        answer({2});
    }
    EXPECT_EQ(write(), Nodes{3});
}

TEST_F(BusyLeader, CommitsAForwardedWriteWithTheFollowerThatForwardedIt) {
    lead();
    become_busy();
    answer(write());
    EXPECT_EQ(write(3), Nodes{3});
    answer({3});
    EXPECT_TRUE(all_committed());
}

TEST_F(BusyLeader, WaitsForAStalledFollowerOnlyOnce) {
    lead();
    become_busy();
    EXPECT_EQ(write(), Nodes{2});
    EXPECT_EQ(pass(kDelay), Nodes{3});
    answer({3});
    EXPECT_TRUE(all_committed());
    for (int i = 0; i < 5; ++i) {
        EXPECT_TRUE(write(i % 2 == 0 ? 1 : 2).contains(3)) << i;
        answer({3});
        EXPECT_TRUE(all_committed());
    }
}

TEST_F(BusyLeader, ServesTheDeferredFollowerWhenTheOtherOneDisconnects) {
    lead();
    become_busy();
    EXPECT_EQ(write(), Nodes{2});
    give(PeerLost{NodeId(2)}, bus(1));
    EXPECT_EQ(collect(), Nodes{3});
}

TEST_F(BusyLeader, DefersOnlyABoundedNumberOfBytes) {
    lead();
    become_busy();
    EXPECT_EQ(write(1, options_.pacing.bytes_max / 2), Nodes{2});
    EXPECT_EQ(write(1, options_.pacing.bytes_max / 2), (Nodes{2, 3}));
}

TEST_F(BusyLeader, ConfirmsReadsWithAQuorum) {
    lead();
    become_busy();
    EXPECT_EQ(read(), Nodes{2});
    EXPECT_EQ(reads_answered_, 0);
    answer({2});
    EXPECT_EQ(reads_answered_, 1);

    EXPECT_EQ(read(), Nodes{2});
    EXPECT_EQ(pass(kDelay), Nodes{3}) << "node 2 has stalled";
    answer({3});
    EXPECT_EQ(reads_answered_, 2);
}

TEST_F(BusyLeader, SendsItsEntriesToAFollowerThatServesARead) {
    lead();
    become_busy();
    answer(write());
    EXPECT_EQ(read_at(3), Nodes{3});
    EXPECT_EQ(received_[3].index, last());
}

TEST_F(BusyLeader, DefersNobodyDuringALeadershipTransfer) {
    lead();
    become_busy();
    answer(write());
    give(TransferLeadership{NodeId(3)}, election(3));
    EXPECT_EQ(collect(), Nodes{3});
}

// The followers know the commit index, so each further heartbeat serves a read.
class LeadersReads : public BusyLeader {
protected:
    void begin(std::uint32_t nodes = 3, const Nodes& learners = {}) {
        lead(nodes, kDelay, learners);
        answer(pass(options_.heartbeat));
    }
};

TEST_F(LeadersReads, AtTheLeaderAskOneOfTwoFollowersAndLeaveNoTimer) {
    begin();
    const auto timers = context_.timers;
    for (int reads = 1; reads <= 3; ++reads) {
        EXPECT_EQ(read(), Nodes{2});
        answer({2});
        EXPECT_EQ(reads_answered_, reads);
        EXPECT_EQ(context_.timers, timers);
    }
}

TEST_F(LeadersReads, WaitForASilentFollowerOnlyOnce) {
    begin();
    EXPECT_EQ(read(), Nodes{2});
    EXPECT_EQ(pass(kDelay / 2), Nodes{});
    EXPECT_EQ(read(), Nodes{2});
    EXPECT_EQ(pass(kDelay / 2), Nodes{3}) << "the second read does not postpone the retry";
    answer({3});
    EXPECT_EQ(reads_answered_, 2);
    EXPECT_EQ(read(), Nodes{3});
}

TEST_F(LeadersReads, DoNotWaitForAFollowerThatDisconnects) {
    begin();
    EXPECT_EQ(read(), Nodes{2});
    give(PeerLost{NodeId(2)}, bus(1));
    EXPECT_EQ(collect(), Nodes{3});
}

TEST_F(LeadersReads, AskAllFollowersIfNoneAnswersInTime) {
    begin();
    EXPECT_EQ(pass(options_.heartbeat + kDelay), (Nodes{2, 3}));
    EXPECT_EQ(read(), (Nodes{2, 3}));
}

TEST_F(LeadersReads, DoNotKeepTheRegularHeartbeatsFromTheOtherFollower) {
    begin();
    int heartbeats = 0;
    for (int step = 0; step < 100; ++step) {
        EXPECT_EQ(read(), Nodes{2});
        answer({2});
        const Nodes served = pass(options_.heartbeat / 10);
        heartbeats += served.contains(3);
        answer(served);
    }
    EXPECT_EQ(heartbeats, 10);
}

TEST_F(LeadersReads, DoNotMakeACommitNoticeAskForAReply) {
    begin();
    options_.pacing.commit_delay = 2ms;
    const Round answered = received_[3].round;
    answer(read());
    answer(write());
    EXPECT_EQ(pass(2ms), (Nodes{2, 3}));
    EXPECT_EQ(received_[3].round, answered);
}

TEST_F(LeadersReads, OfAFollowerOfThreeNeedNoRound) {  // L5
    begin();
    EXPECT_EQ(read_at(3), Nodes{});
    EXPECT_EQ(reads_answered_, 1);
}

TEST_F(LeadersReads, OfAFollowerOfFiveNeedOneMoreFollower) {  // L5
    begin(5);
    EXPECT_EQ(read_at(2), Nodes{3});
    EXPECT_EQ(reads_answered_, 0);
    answer({3});
    EXPECT_EQ(reads_answered_, 1);
}

TEST_F(LeadersReads, OfAFollowerInAnotherTermNeedARound) {  // L5
    begin();
    for (const Term term : {Term(), kTerm.next()}) EXPECT_EQ(read_at(3, term), Nodes{2});
    EXPECT_EQ(reads_answered_, 0);
}

TEST_F(LeadersReads, OfALearnerNeedARound) {  // L5
    begin(4, {4});
    EXPECT_EQ(read_at(4), Nodes{2});
    EXPECT_EQ(reads_answered_, 0);
}

TEST_F(LeadersReads, OfAFollowerNeedBothMajoritiesOfAJointConfiguration) {  // L5
    begin();
    give(ChangeMembers{ChangeNumber(1), {ChangeKind::remove, {NodeId(3)}}}, gateway(1));
    collect();
    ASSERT_TRUE(replicator_->log().configuration().joint());
    EXPECT_EQ(read_at(3), Nodes{2});
    EXPECT_EQ(reads_answered_, 0) << "the new voters are nodes 1 and 2";
    read_at(2);
    EXPECT_EQ(reads_answered_, 1);
}

TEST_F(LeadersReads, AreNotConfirmedByTheQuestionOfAnotherRead) {  // L5
    begin(5);
    EXPECT_EQ(read(), (Nodes{2, 3}));
    answer({2});
    read_at(4);
    EXPECT_EQ(reads_answered_, 0);
}

// Node 1 has died, and node 2 has the first turn to campaign. Returns how long node 3 still waits
// after it has answered the pre-vote of node 2, whose log ends at `rival_last`.
Duration wait_after_pre_vote(EntryId rival_last) {
    FakeContext context{election(3)};
    const RaftOptions options = stage_options(3);
    Election actor(context, options, HardState{kTerm, {}});
    actor.start();
    actor.receive(from(replicator(3)), LeaderHeard{kTerm, NodeId(1)});
    actor.receive(from(bus(3)), PeerLost{NodeId(1)});
    actor.receive(from(election(2)), PreVote{kTerm.next(), rival_last});
    LogStatus status;
    status.last = entry(5, 1);
    status.configuration = configuration_of(options.members);
    actor.receive(from(replicator(3)), Fenced{kTerm, status});
    EXPECT_EQ(context.take<PreVoteReply>().size(), 1U);
    EXPECT_EQ(context.timers.size(), 1U);
    return context.timers.begin()->second - context.now();
}

TEST(Failover, SkipsTheTurnOfASurvivorWithAnOlderLog) {
    EXPECT_EQ(wait_after_pre_vote(entry(4, 1)), 0ms);
    EXPECT_GT(wait_after_pre_vote(entry(5, 1)), 0ms);
}

}  // namespace follower_pacer_test
}  // namespace raftbus::testing
