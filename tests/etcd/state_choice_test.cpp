// SPDX-License-Identifier: MPL-2.0
// The rules by which members choose etcd's newest state (etcd/switch/design.md).
#include "etcd/switch/state_choice.hpp"

#include <gtest/gtest.h>

namespace raftbus::etcd::takeover {
namespace state_choice_test {

// Returns the report of one of three voters after a clean stop. Each entry is a write.
StateReport stopped_at(std::uint64_t member, std::uint64_t applied, std::uint64_t wal_end = 0) {
    return {.cluster = 9,
            .member = member,
            .members = {{1, "a"}, {2, "b"}, {3, "c"}},
            .stored = applied,
            .applied = applied,
            .applied_term = 2,
            .settled = applied,
            .exact = true,
            .closed = true,
            .last_write = wal_end > applied ? wal_end : 0,
            .last_write_term = 2,
            .revision = applied,
            .fingerprint = applied};
}

StateReport killed_at(std::uint64_t member, std::uint64_t applied, std::uint64_t wal_end) {
    StateReport report = stopped_at(member, applied, wal_end);
    report.closed = false;
    report.last_applicable = report.last_write;
    return report;
}

// Returns the fingerprint of the chosen state, "waits" or "refuses".
std::string verdict(const StateReport& own, const std::vector<StateReport>& others) {
    const StateChoice choice = choose_state(own, others);
    if (const auto* state = std::get_if<StateReport>(&choice))
        return std::to_string(state->fingerprint);
    return std::holds_alternative<MissingReports>(choice) ? "waits" : "refuses";
}

TEST(StateChoice, AQuorumWithoutLaterWritesNeedsNoOtherMember) {
    EXPECT_EQ(verdict(stopped_at(1, 20), {}), "waits");
    EXPECT_EQ(verdict(killed_at(1, 10, 15), {stopped_at(2, 20)}), "20");
}

TEST(StateChoice, AWriteInAWalMakesAQuorumWaitForTheMissingVoter) {
    EXPECT_EQ(verdict(stopped_at(1, 10), {stopped_at(2, 20, 21)}), "waits");
    EXPECT_EQ(verdict(stopped_at(1, 10), {stopped_at(2, 20, 21), stopped_at(3, 20, 22)}), "20");
    EXPECT_EQ(verdict(stopped_at(1, 10), {stopped_at(2, 20, 21), killed_at(3, 20, 22)}), "refuses");
}

TEST(StateChoice, ATransactionThatEtcd34HasNotRecordedIsHarmlessUnlessAKilledMemberHasIt) {
    std::vector<StateReport> others{stopped_at(2, 20, 21), stopped_at(3, 20, 21)};
    for (StateReport& report : others) report.settled = report.last_applicable = 21;
    EXPECT_EQ(verdict(killed_at(1, 10, 15), others), "20");
    EXPECT_EQ(verdict(killed_at(1, 10, 21), others), "refuses");
}

TEST(StateChoice, TheWritesOfADeposedLeaderDoNotCount) {
    StateReport newer = stopped_at(2, 20);
    newer.applied_term = 3;
    EXPECT_EQ(verdict(killed_at(1, 10, 30), {newer}), "20");
}

TEST(StateChoice, AChangedPasswordIsNewerDataWithTheSameFingerprint) {
    StateReport newer = stopped_at(2, 20);
    newer.fingerprint = 10;
    newer.accounts_changed = 20;
    const StateReport chosen = std::get<StateReport>(choose_state(stopped_at(1, 10), {newer}));
    EXPECT_EQ(chosen.member, 2U);
    EXPECT_FALSE(has_data_of(stopped_at(1, 10), chosen));
}

TEST(StateChoice, AMemberThatIsBehindDoesNotDecideBetweenDifferentDataAtOneIndex) {
    StateReport damaged = stopped_at(3, 20);
    damaged.fingerprint = 99;
    EXPECT_EQ(verdict(stopped_at(1, 10), {stopped_at(2, 20), damaged}), "refuses");
    EXPECT_EQ(verdict(stopped_at(2, 20), {stopped_at(1, 10), damaged}), "refuses");
    EXPECT_EQ(verdict(damaged, {stopped_at(1, 20), stopped_at(2, 20)}), "refuses");
    EXPECT_EQ(verdict(stopped_at(1, 20), {stopped_at(2, 20), damaged}), "20");
}

TEST(StateChoice, ANewerStateMustAgreeWithAnOlderOneAtACommonRevision) {
    StateReport behind = stopped_at(1, 10), damaged = stopped_at(2, 11), intact = stopped_at(3, 11);
    behind.checksums = {{10, 1, "good"}};
    intact.checksums = {{11, 1, "nextgood"}};
    damaged.checksums = {{11, 1, "NEXTGOOD"}};
    damaged.fingerprint = 99;
    EXPECT_EQ(verdict(behind, {damaged}), "waits");
    EXPECT_EQ(verdict(damaged, {behind}), "waits");
    EXPECT_EQ(verdict(behind, {damaged, intact}), "11");
    EXPECT_EQ(verdict(damaged, {behind, intact}), "refuses");
    EXPECT_TRUE(objection_to(damaged, behind));
    EXPECT_TRUE(unverified_part(intact, {behind, damaged, intact}).ends_with("revisions 11 to 11"));
    EXPECT_EQ(unverified_part(intact, {behind, stopped_at(2, 11)}), "");
}

TEST(StateChoice, AHigherIndexThatNoQuorumHasLoggedBelongsToAnotherHistory) {
    const StateReport foreign = stopped_at(3, 500);
    EXPECT_EQ(verdict(stopped_at(1, 20), {stopped_at(2, 20), foreign}), "20");
    EXPECT_EQ(verdict(foreign, {stopped_at(1, 20), stopped_at(2, 20)}), "refuses");
}

TEST(StateChoice, ALearnerNeitherVouchesNorWins) {
    std::vector<StateReport> all{stopped_at(1, 10), stopped_at(2, 20), stopped_at(3, 20)};
    for (StateReport& report : all) report.members[2].learner = true;
    EXPECT_EQ(verdict(all[2], {all[1]}), "waits");
    EXPECT_EQ(std::get<StateReport>(choose_state(all[2], {all[0], all[1]})).member, 2U);
}

// The members have logged, applied and stored all prefixes of a log of three writes.
TEST(StateChoice, NoChoiceLacksAnAcknowledgedWriteAndCleanStopsAlwaysAllowOne) {
    struct Past {
        std::uint64_t stored, applied, logged;
        bool killed;
    };
    std::vector<Past> pasts;
    for (std::uint64_t logged = 1; logged <= 3; ++logged)
        for (std::uint64_t applied = 1; applied <= logged; ++applied) {
            pasts.push_back({applied, applied, logged, false});
            for (std::uint64_t stored = 1; stored <= applied; ++stored)
                pasts.push_back({stored, applied, logged, true});
        }
    const auto report = [](std::uint64_t member, const Past& past) {
        return past.killed ? killed_at(member, past.stored, past.logged)
                           : stopped_at(member, past.stored, past.logged);
    };
    for (const Past& a : pasts)
        for (const Past& b : pasts)
            for (const Past& c : pasts) {
                const std::uint64_t acknowledged = std::max({a.applied, b.applied, c.applied});
                const int copies = (a.logged >= acknowledged) + (b.logged >= acknowledged) +
                                   (c.logged >= acknowledged);
                if (copies < 2) continue;
                const std::string right = std::to_string(acknowledged);
                const std::string of_two = verdict(report(1, a), {report(2, b)});
                const std::string of_all = verdict(report(1, a), {report(2, b), report(3, c)});
                ASSERT_TRUE(of_two == right || of_two == "waits") << of_two;
                ASSERT_TRUE(of_all == right ||
                            (of_all == "refuses" && (a.killed || b.killed || c.killed)));
            }
}

}  // namespace state_choice_test
}  // namespace raftbus::etcd::takeover
