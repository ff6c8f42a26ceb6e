// SPDX-License-Identifier: MPL-2.0
// What broken or forging peers send never ends a node, and nothing of it reaches the log.

#include <gtest/gtest.h>

#include "actors/election/election.hpp"
#include "actors/replicator/replicator.hpp"
#include "storage/commands/command_body.hpp"
#include "storage/commands/transaction.hpp"
#include "tests/testing/commands.hpp"
#include "tests/testing/fake_context.hpp"
#include "tests/testing/makers.hpp"
#include "tests/testing/stage.hpp"

namespace raftbus::testing {
namespace forged_test {

std::string two_commands() {
    std::string body;
    append_command(body, set("x", ""));
    append_command(body, set("y", ""));
    return body;
}

// A replicator alone: the test plays election and storage.
class Forged : public ::testing::Test {
protected:
    void begin(RecoveredLog log = {}) {
        options_ = stage_options(3);
        replicator_.emplace(context_, options_, kCommandPolicy, log, LogIndex(0), WallTime());
        replicator_->start();
    }
    // Election's part: fence, save, open.
    void enter(std::uint64_t term) {
        give(Fence{Term(term)}, election(1));
        give(TermSaved{Term(term)}, election(1));
        context_.sent.clear();
    }
    void lead(std::uint64_t term) {
        enter(term);
        give(Lead{Term(term)}, election(1));
    }
    template <class M>
    void give(const M& message, Address sender) {
        ASSERT_TRUE(replicator_->receive(from(sender), message));
        replicator_->on_drained();
    }
    // Storage's part: everything that it was asked for is durable.
    void sync() {
        for (const Append& append : context_.take<Append>())
            give(Appended{append.request}, storage(1));
    }
    AppendEntries append(std::uint64_t term, EntryId previous, std::vector<Batch> batches,
                         std::uint64_t commit = 0) {
        return {Term(term), previous, LogIndex(commit), std::move(batches)};
    }
    template <class M>
    M only() {
        const auto all = context_.take<M>();
        EXPECT_EQ(all.size(), 1u);
        return all.empty() ? M{} : all.front();
    }
    EntryId last() { return replicator_->log().last(); }

    FakeContext context_{replicator(1)};
    RaftOptions options_;
    std::optional<Replicator> replicator_;
};

// Once in the log, it would be applied by every node at every start.
TEST_F(Forged, Leader_AProposalThatCannotBeReadIsRefused) {
    begin();
    lead(1);
    std::uint64_t number = 0;
    const auto refused = [&](std::string body, std::uint32_t count) {
        const std::uint32_t crc = crc32c(body);
        give(Propose{Term(1), ProposalNumber(++number), count, crc,
                     SharedBytes::own(std::move(body))},
             gateway(2));
        return !context_.take<ProposeRefused>().empty() && last() == entry(1, 1);
    };
    EXPECT_TRUE(refused("no command", 1));
    EXPECT_TRUE(refused("", 0));
    EXPECT_TRUE(refused("", 1));
    EXPECT_TRUE(refused(two_commands(), 1)) << "surplus bytes";
    EXPECT_TRUE(refused(two_commands(), 3));
    EXPECT_TRUE(refused(two_commands(), 0xffffffff));
    std::string body;
    Command transaction;
    transaction.kind = CommandKind::transaction;
    transaction.value = "no steps";
    append_command(body, transaction);
    EXPECT_TRUE(refused(body, 1));
    std::string steps;
    const std::size_t too_many = find_tunable("txn-parts-max")->most + 1;
    append_transaction(steps, {.then = std::vector(too_many, TransactionStep{StepKind::get, "k"})});
    transaction.value = steps;
    append_command(body = "", transaction);
    EXPECT_TRUE(refused(body, 1)) << "more steps than a gateway takes";
    EXPECT_FALSE(refused(two_commands(), 2));
}

TEST_F(Forged, Leader_AnotherLeaderOfItsTermIsNotBelieved) {
    begin();
    lead(1);
    give(AppendEntries{Term(1), entry(1, 1), LogIndex(1), {}}, replicator(2));
    give(Heartbeat{Term(1), LogIndex(1), Round(1)}, replicator(2));
    give(InstallSnapshot{.term = Term(1)}, replicator(2));
    EXPECT_TRUE(replicator_->leads());
    EXPECT_TRUE(context_.take<LeaderHeard>().empty());
    EXPECT_TRUE(context_.take<HeartbeatReply>().empty());
}

TEST_F(Forged, Leader_ACommitInsideABatchWaitsForTheRest) {
    begin();
    lead(1);
    const std::string body = two_commands();
    give(Propose{Term(1), ProposalNumber(1), 2, crc32c(body), SharedBytes::copy(body)}, gateway(1));
    sync();
    give(AppendEntriesReply{Term(1), Matched{LogIndex(2)}},
         replicator(2));  // 2 and 3 are one batch
    EXPECT_EQ(replicator_->log().commit(), LogIndex(2));
    give(AppendEntriesReply{Term(1), Matched{LogIndex(3)}}, replicator(2));
    EXPECT_EQ(replicator_->log().commit(), LogIndex(3));
}

// Even a leader's entries are dropped if they do not fit the log.
TEST_F(Forged, Follower_BatchesThatDoNotFitAreDropped) {
    begin();
    enter(1);
    Batch two = batch(1, 2, 1);
    give(AppendEntries{Term(1), {}, LogIndex(1), {two}}, replicator(2));
    EXPECT_EQ(last(), entry(2, 1));
    const auto offered = [&](EntryId previous, std::vector<Batch> batches) {
        give(AppendEntries{Term(1), previous, LogIndex(0), std::move(batches)}, replicator(2));
        return last() == entry(2, 1);
    };
    EXPECT_TRUE(offered({}, {batch(1, 4, 1), batch(5, 1, 1)})) << "a gap after the log";
    EXPECT_TRUE(offered({}, {batch(1, 400, 1)})) << "longer than this node's batch";
    EXPECT_TRUE(offered(entry(1, 1), {batch(2, 1, 1), batch(3, 1, 0)})) << "an older term";
}

TEST_F(Forged, Follower_ABatchOfBeforeItsStartIsNotTruncatedInTheMiddle) {
    begin({.hard_state = {Term(1), {}},
           .last = entry(3, 1),
           .term_starts = {entry(1, 1)},
           .long_batches = {{LogIndex(1), LogIndex(3)}}});
    enter(2);
    give(append(2, entry(1, 1), {batch(2, 1, 2)}), replicator(2));
    EXPECT_EQ(last(), entry(3, 1));
    give(append(2, {}, {batch(1, 1, 2), batch(2, 1, 2)}), replicator(2));
    enter(3);
    give(append(3, entry(1, 2), {batch(2, 1, 3)}), replicator(3));
    EXPECT_EQ(last(), entry(2, 3)) << "that batch is gone";
}

TEST_F(Forged, ATransactionCannotAskForAnAnswerOfAnySize) {
    std::string bytes;
    append_transaction(bytes, {.bytes_max = UINT64_MAX});
    EXPECT_EQ(read_transaction(bytes)->bytes_max, 16u << 20);
}

TEST_F(Forged, Follower_AForgedTermIsNotEntered) {
    begin();
    enter(1);
    give(Heartbeat{Term(~0ULL), LogIndex(0), Round(1)}, replicator(3));
    EXPECT_TRUE(context_.take<TermSeen>().empty());
}

// One message near the greatest term would leave no room for another election.
TEST_F(Forged, Follower_AFarTermIsEnteredByStepsThatLeaveRoom) {
    begin();
    enter(1);
    const Heartbeat far{kTermMax, LogIndex(0), Round(1)};
    give(far, replicator(3));
    const Term first = only<TermSeen>().term;
    EXPECT_LT(first.value, kIndexEnd);
    give(Fence{first}, election(1));
    give(TermSaved{first}, election(1));
    EXPECT_TRUE(context_.take<TermSeen>().empty()) << "a message is one step, not all of them";
    give(far, replicator(3));
    const Term second = only<TermSeen>().term;
    EXPECT_GT(second, first);
    EXPECT_LT(second.value, kIndexEnd);
}

TEST(ForgedVote, AFarTermIsEnteredByStepsThatLeaveRoom) {
    FakeContext context(election(1));
    const RaftOptions options = stage_options(3);
    Election voter(context, options, {Term(1), NodeId()});
    voter.start();
    ASSERT_TRUE(voter.receive(from(election(2)), RequestVote{kTermMax, entry(9, 9), false}));
    const auto fences = context.take<Fence>();
    ASSERT_EQ(fences.size(), 1u);
    EXPECT_LT(fences[0].term.value, kIndexEnd);
}

// Otherwise the true leader would be ignored for the whole term.
TEST_F(Forged, Follower_AForgedLeaderThatFallsSilentIsNotFollowedForever) {
    begin();
    enter(1);
    give(Heartbeat{Term(1), LogIndex(0), Round(1)}, replicator(3));
    const AppendEntries true_one{Term(1), {}, LogIndex(0), {batch(1, 1, 1)}};
    give(true_one, replicator(2));
    EXPECT_EQ(last(), entry(0, 0)) << "as far as this node knows, another one leads";
    context_.pass(options_.election_timeout_min);
    give(true_one, replicator(2));
    EXPECT_EQ(last(), entry(1, 1));
    EXPECT_EQ(context_.take<LeaderHeard>().back().leader, NodeId(2));
}

TEST(CommandBody, RubbishIsNotACommand) {
    const std::string body = two_commands() + "rubbish" + two_commands();
    CommandBody commands(body);
    EXPECT_TRUE(commands.next());
    EXPECT_TRUE(commands.next());
    EXPECT_FALSE(commands.next());
    EXPECT_FALSE(commands.next()) << "where the next one begins is not known";
}

TEST(CommandBody, ATransactionClaimsNoMoreStepsThanItHasBytes) {
    const std::string claims("\x95\x01\x01\xdd\xff\xff\xff\xff\x90\x90", 10);
    EXPECT_FALSE(read_transaction(claims).ok());
}

}  // namespace forged_test
}  // namespace raftbus::testing
