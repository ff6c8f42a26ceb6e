// SPDX-License-Identifier: MPL-2.0
// `trace why` goes by the codes in a journal, and by the text only where a node sends no codes.
// It explains elections that took several terms, and puts times in order.
#include <gtest/gtest.h>

#include "observe/why/chain.hpp"

namespace raftbus::observe {
namespace why_test {

// The cause of a refusal that follows a state that differs, and a jump of the clock.
std::string_view cause_of(const Value& refusal) {
    Evidence evidence;
    evidence.add(
        NodeId(1),
        Value::List{Value::Map{{"kind", "state-wrong"}, {"ago_us", std::uint64_t{9}}},
                    Value::Map{{"kind", "clock-jumped"}, {"ago_us", std::uint64_t{9}}}, refusal},
        Moment(std::chrono::hours(1)));
    return why_refused(evidence, NodeId(1), {}).cause;
}

Value with_codes(const char* code, const char* reason, const char* text = "any wording") {
    return Value::Map{{"kind", "refused"}, {"code", code}, {"reason", reason}, {"text", text}};
}

TEST(Why, TheWordingOfARefusalDoesNotMatter) {
    EXPECT_EQ(cause_of(with_codes("BUSY", "state-wrong")), "state-wrong");
    EXPECT_EQ(cause_of(with_codes("UNAUTHORIZED", "key-expired")), "clock");
    EXPECT_EQ(cause_of(with_codes("BUSY", "", "BUSY: this node's state differs")), "busy");
    EXPECT_EQ(cause_of(with_codes("UNAUTHORIZED", "", "UNAUTHORIZED: x expired at y")), "key");
}

// The journals of a cluster whose three nodes have started at time 0.
class Elections : public ::testing::Test {
protected:
    Elections() {
        for (const std::uint32_t node : {1, 2, 3}) note(0, node, Incident::started, 0);
    }

    void note(int ms, std::uint32_t node, Incident::Kind kind, std::uint64_t term,
              std::uint32_t other = 0) {
        evidence.witnesses.insert(NodeId(node));
        evidence.clues.push_back({{kind, Term(term), NodeId(other)},
                                  NodeId(node),
                                  Moment(std::chrono::milliseconds(ms))});
    }
    void wins(int ms, std::uint32_t node, std::uint64_t term) {
        note(ms, node, Incident::campaigns, term);
        note(ms + 10, node, Incident::elected, term);
    }
    Chain why_leads(std::uint64_t node, std::uint64_t term) {
        NodeLook& leader = evidence.now.nodes.emplace_back();
        leader.node = node;
        leader.status = Value::Map{{"role", "leader"}, {"term", term}};
        return why_leader(evidence, {});
    }

    Evidence evidence;
};

TEST_F(Elections, AFirstWinnerThatNobodyHeardInTimeIsPartOfTheStart) {
    wins(100, 1, 1);
    wins(1500, 2, 2);
    const Chain chain = why_leads(2, 2);
    EXPECT_EQ(chain.cause, "start");
    EXPECT_TRUE(chain.links.at(1).text.starts_with("the election took 2 terms"));
}

TEST_F(Elections, SoAreASplitVoteAndWinnersThatWereHeardTooLateOrSteppedDown) {
    note(100, 1, Incident::campaigns, 1);
    note(101, 2, Incident::campaigns, 1);
    wins(1500, 1, 2);
    note(2600, 1, Incident::quorum_lost, 2, 1);
    wins(3000, 3, 3);
    note(4400, 2, Incident::follows, 3, 3);
    wins(4500, 2, 4);
    const Chain chain = why_leads(2, 4);
    EXPECT_EQ(chain.cause, "start");
    EXPECT_TRUE(chain.links.at(1).text.starts_with("the election took 4 terms"));
}

TEST_F(Elections, ALaterElectionOfSeveralTermsLeadsBackToTheLostLeader) {
    wins(100, 1, 1);
    note(120, 2, Incident::follows, 1, 1);
    note(5000, 2, Incident::leader_silent, 1, 1);
    wins(5010, 2, 2);
    wins(6500, 3, 3);
    EXPECT_EQ(why_leads(3, 3).cause, "cut");
}

TEST_F(Elections, FollowersThatNoteASilenceAfterTheirOwnPauseDoNotShowACut) {
    wins(100, 1, 1);
    note(5300, 1, Incident::quorum_lost, 1, 1);
    evidence.clues.back().took = std::chrono::milliseconds(300);
    for (const std::uint32_t follower : {2, 3}) {
        for (const Incident::Kind kind : {Incident::stalled, Incident::leader_silent}) {
            note(5700, follower, kind, 1, 1);
            evidence.clues.back().took = std::chrono::milliseconds(700);
        }
    }
    wins(5800, 1, 2);
    for (const std::uint64_t node : {1, 2, 3}) {
        NodeLook& voter = evidence.now.nodes.emplace_back();
        voter.node = node;
        voter.kind = "voter";
        voter.status =
            Value::Map{{"role", node == 1 ? "leader" : "follower"}, {"term", std::uint64_t{2}}};
    }
    EXPECT_EQ(why_leader(evidence, {}).cause, "stalled");
}

TEST_F(Elections, ARequestedElectionThatFailedIsTheCauseOfTheNext) {
    wins(100, 1, 1);
    note(5000, 2, Incident::asked_to_lead, 1);
    note(5010, 2, Incident::campaigns_at_once, 2);
    wins(6500, 3, 3);
    EXPECT_EQ(why_leads(3, 3).cause, "operator");
}

TEST_F(Elections, TheStartDoesNotExplainTheEndOfALongLeadership) {
    wins(100, 1, 1);
    note(120, 2, Incident::follows, 1, 1);
    wins(3'600'000, 3, 2);
    EXPECT_EQ(why_leads(3, 2).cause, "unknown");
}

TEST_F(Elections, AFrozenLeaderExplainsAWaitAtANodeThatOnlyVoted) {
    const auto lasting = [&](int ms) {
        evidence.clues.back().took = std::chrono::milliseconds(ms);
    };
    wins(100, 1, 1);
    note(120, 2, Incident::follows, 1, 1);
    note(7000, 3, Incident::leader_silent, 1, 1);
    lasting(2000);
    wins(7000, 3, 2);
    note(7020, 2, Incident::follows, 2, 3);
    note(7030, 2, Incident::slow_request, 0);
    lasting(1900);
    note(7500, 1, Incident::stalled, 0);
    lasting(2600);
    const Chain chain = why_slow(evidence, {}, {});
    EXPECT_EQ(chain.cause, "stalled");
    EXPECT_TRUE(chain.links.at(1).text.starts_with("n2 had no working leader"));
}

TEST_F(Elections, AFreezeIsSlowEvenIfNoNodeHasTimedARequest) {
    EXPECT_EQ(why_slow(evidence, {}, {}).cause, "none");
    note(1000, 2, Incident::slow_request, 0);
    evidence.clues.back().took = std::chrono::milliseconds(60);
    note(5000, 1, Incident::stalled, 0);
    evidence.clues.back().took = std::chrono::seconds(2);
    const Chain chain = why_slow(evidence, {}, {});
    EXPECT_EQ(chain.cause, "stalled");
    EXPECT_TRUE(chain.root().text.starts_with("n1 did not run"));
    EXPECT_TRUE(chain.links.back().text.starts_with("earlier, "));
}

TEST(Why, NoCauseIsLaterThanItsEffect) {
    const auto at = [](int ms) { return std::optional(Moment(std::chrono::milliseconds(ms))); };
    Chain chain{{{at(5000), "effect"},
                 {at(5002), "noted by another node"},
                 {at(7000), "noticed late"},
                 {at(1000), "one cause"},
                 {at(2000), "another cause", true}}};
    chain.order_times();
    std::vector<std::optional<Moment>> times;
    for (const Chain::Link& link : chain.links) times.push_back(link.at);
    EXPECT_EQ(times, (std::vector{at(5000), at(5000), {}, at(2000), at(1000)}));
    EXPECT_EQ(chain.links.back().text, "one cause");
}

}  // namespace why_test
}  // namespace raftbus::observe
