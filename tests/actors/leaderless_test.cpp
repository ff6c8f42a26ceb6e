// SPDX-License-Identifier: MPL-2.0
// What a node logs while no leader is heard, and when another node's term ends a leadership.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "actors/election/election.hpp"
#include "actors/replicator/replicator.hpp"
#include "base/reminder.hpp"
#include "storage/commands/command_body.hpp"
#include "tests/testing/fake_context.hpp"
#include "tests/testing/makers.hpp"
#include "tests/testing/stage.hpp"

namespace raftbus::testing {
namespace leaderless_test {

using ::testing::AllOf;
using ::testing::HasSubstr;
using ::testing::Not;

TEST(Reminder, SpeaksAfterAWhileAndThenLessAndLessOften) {
    Reminder reminder({.first = 1s, .again = 2s, .longest = 5s});
    const Moment begin(100s);
    std::vector<int> said;
    for (int second = 0; second <= 20; ++second)
        if (reminder.due(begin + second * 1s)) said.push_back(second);
    EXPECT_EQ(said, (std::vector{1, 3, 7, 12, 17}));
    EXPECT_EQ(reminder.lasted(begin + 20s), 20s);
    EXPECT_TRUE(reminder.over());
    EXPECT_FALSE(reminder.due(begin + 30s)) << "a new problem begins";
    EXPECT_FALSE(reminder.over()) << "about which nothing was logged";
}

// The election of node 1 of three. The test plays all other actors.
class NobodyLeads : public ::testing::Test {
protected:
    NobodyLeads() { election_->start(); }
    void give(const AnyMessage& message, Address sender) {
        ASSERT_TRUE(election_->receive(from(sender), message));
    }
    // Time passes. Each fence is answered with this log status, each pre-vote by `answer`.
    void pass(Duration time, const LogStatus& status,
              const std::function<void(const PreVote&)>& answer = {}) {
        for (Duration step(0); step < time; step += 50ms) {
            context_.run(*election_, 50ms);
            for (const Fence& fence : context_.take<Fence>())
                give(Fenced{fence.term, status}, replicator(1));
            const auto asked = context_.take<PreVote>();
            if (!asked.empty() && answer) answer(asked.front());
        }
    }
    // The last line about it; empty if there is none.
    std::string line() const {
        std::string last;
        for (const std::string& text : context_.logged)
            if (text.contains("no contact with a leader")) last = text;
        return last;
    }
    LogStatus status() const {
        LogStatus status;
        status.configuration = configuration_of(options_.members);
        return status;
    }

    FakeContext context_{election(1)};
    RaftOptions options_ = stage_options(3);
    std::optional<Election> election_{std::in_place, context_, options_, HardState{Term(7), {}}};
};

TEST_F(NobodyLeads, SaysForHowLongAndWhoIsOutOfReach) {
    pass(1500ms, status());
    EXPECT_EQ(line(), "") << "one or two elections take that long";
    pass(2s, status());
    EXPECT_THAT(line(), AllOf(HasSubstr("term 7"), HasSubstr("n2: not connected"),
                              HasSubstr("n3: not connected"), HasSubstr("fewer than a majority")));
    const std::size_t said = context_.logged.size();
    pass(2s, status());
    EXPECT_EQ(context_.logged.size(), said) << "less and less often";
}

TEST_F(NobodyLeads, SaysWhatEachVoterAnswered) {
    give(PeerUp{NodeId(2)}, {NodeId(1), ActorName::bus});
    give(PeerUp{NodeId(3)}, {NodeId(1), ActorName::bus});
    pass(4s, status(), [this](const PreVote& asked) {
        give(PreVoteReply{asked.term, false, Term(7)}, election(2));
    });
    EXPECT_THAT(line(), AllOf(HasSubstr("n2: refuses"), HasSubstr("n3: connected, no answer"),
                              Not(HasSubstr("fewer than a majority"))));
}

TEST_F(NobodyLeads, ANodeThatLostItsDataSaysSoInItsRefusals) {
    LogStatus lost = status();
    lost.forgetful = true;
    give(PreVote{Term(8), {}}, election(2));
    give(RequestVote{Term(7), {}}, election(3));
    pass(100ms, lost);
    EXPECT_EQ(context_.take<PreVoteReply>().at(0).why, VoteRefusal::rebuilding);
    EXPECT_EQ(context_.take<RequestVoteReply>().at(0).why, VoteRefusal::rebuilding);
}

TEST_F(NobodyLeads, SaysWhyItDoesNotCampaign) {
    LogStatus silent = status();
    silent.storage_answers = false;
    pass(4s, silent);
    EXPECT_THAT(line(), HasSubstr("does not campaign: its disk is not responding"));
}

TEST_F(NobodyLeads, SaysNothingOnceALeaderIsHeard) {
    pass(1500ms, status());
    give(LeaderHeard{Term(7), NodeId(2)}, replicator(1));
    pass(500ms, status());
    EXPECT_EQ(line(), "");
}

TEST(TermInTheWay, ALeaderNamesTheNodeWhoseTermEndsItsOwn) {
    FakeContext context(replicator(1));
    RaftOptions options = stage_options(3);
    Replicator leader(context, options, kCommandPolicy, RecoveredLog{}, LogIndex(0), WallTime());
    leader.start();
    const auto give = [&](const AnyMessage& message, Address sender) {
        ASSERT_TRUE(leader.receive(from(sender), message));
    };
    give(Fence{Term(4)}, election(1));
    give(TermSaved{Term(4)}, election(1));
    give(Lead{Term(4)}, election(1));
    context.logged.clear();
    give(NewerTerm{Term(9)}, replicator(3));
    ASSERT_EQ(context.logged.size(), 1u);
    EXPECT_THAT(context.logged[0],
                AllOf(HasSubstr("n3 is in term 9"), HasSubstr("this leader's 4")));
}

}  // namespace leaderless_test
}  // namespace raftbus::testing
