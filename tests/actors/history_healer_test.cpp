// SPDX-License-Identifier: MPL-2.0
// A node that has lost history stops serving only if a healthy peer can send it a snapshot.
#include "actors/state_machine/history/history_healer.hpp"

#include <gtest/gtest.h>

#include "tests/testing/fake_context.hpp"

namespace raftbus {
namespace history_healer_test {

ReplicatorReport report_of_follower(std::optional<Duration> leader_age) {
    return {.members = std::vector<Member>(3), .leader_age = leader_age};
}

ReplicatorReport report_of_leader(bool follower_is_healthy) {
    ReplicatorReport report = report_of_follower(Duration());
    report.followers = {{.node = NodeId(2)}, {.node = NodeId(3), .healthy = follower_is_healthy}};
    return report;
}

class HistoryHealing : public ::testing::Test {
protected:
    HistoryHealing() { healer.begin(); }

    // Answers each question with `report`. Returns the number of the answer that began the healing.
    std::optional<std::uint32_t> answer_with(const ReplicatorReport& report,
                                             std::uint32_t most = 1'000) {
        for (std::uint32_t answers = 1; answers <= most; ++answers) {
            healer.on_timer(state_timer::kHealHistory);
            if (context.take<AskReport>().empty()) break;
            if (healer.should_heal(report)) return answers;
        }
        return std::nullopt;
    }

    testing::FakeContext context{{NodeId(1), ActorName::state_machine}};
    HistoryHealer healer{context};
};

TEST_F(HistoryHealing, AFollowerHealsFromItsLeader) {
    EXPECT_EQ(answer_with(report_of_follower(Duration())), HistoryHealer::kFollowerReports);
}

TEST_F(HistoryHealing, AFollowerWithoutALeaderKeepsServing) {
    EXPECT_EQ(answer_with(report_of_follower(std::nullopt), 10), std::nullopt);
    EXPECT_EQ(answer_with(report_of_follower(std::chrono::seconds(5))), std::nullopt);
    EXPECT_EQ(answer_with(report_of_follower(Duration())), std::nullopt) << "the loss is final";
}

TEST_F(HistoryHealing, ALeaderWaitsUntilAFollowerHasStayedHealthy) {
    EXPECT_EQ(answer_with(report_of_leader(true), HistoryHealer::kFollowerReports + 1),
              std::nullopt);
    EXPECT_EQ(answer_with(report_of_leader(false), 10), std::nullopt);
    EXPECT_EQ(answer_with(report_of_leader(true)), HistoryHealer::kLeaderReports);
}

TEST_F(HistoryHealing, ASingleNodeKeepsServing) {
    EXPECT_EQ(answer_with({.members = std::vector<Member>(1), .leader_age = Duration()}),
              std::nullopt);
}

}  // namespace history_healer_test
}  // namespace raftbus
