// SPDX-License-Identifier: MPL-2.0
// Which incidents become findings, and how the findings fit a screen.
#include "observe/why/journal_findings.hpp"

#include <gtest/gtest.h>

#include "observe/why/diagnosis.hpp"
#include "observe/why/diagnosis_text.hpp"

namespace raftbus::observe {
namespace journal_findings_test {

using namespace std::chrono_literals;

// Three healthy voters, which started an hour ago and elected n1.
class JournalFindings : public ::testing::Test {
protected:
    static constexpr Moment kNow{10h};

    JournalFindings() {
        Look look{.at = kNow.time_since_epoch()};
        for (std::uint32_t node = 1; node <= 3; ++node) {
            const Value status = Value::Map{{"role", node == 1 ? "leader" : "follower"},
                                            {"leader", 1},
                                            {"term", 1},
                                            {"uptime_ms", 3'601'000}};
            look.nodes.push_back({{.node = node, .kind = "voter", .status = status}});
            look.nodes.back().vitals.value = Value::Map{{"locks_complete_ms", 60'000}};
            looks.journals.witnesses.insert(NodeId(node));
            note(3601s, node, {Incident::started});
            note(3600s, node,
                 {node == 1 ? Incident::elected : Incident::follows, Term(1), NodeId(1)});
        }
        looks.add(std::move(look));
        looks.journals.read_at = kNow;
    }

    void note(Duration ago, std::uint32_t node, Incident incident, std::string text = {}) {
        if (incident.sender.empty()) incident.sender = "from app:1";
        std::vector<Clue>& clues = looks.journals.clues;
        clues.push_back({std::move(incident), NodeId(node), kNow - ago, std::move(text)});
        std::ranges::stable_sort(clues, {}, &Clue::at);
    }
    // Sets a node's table of locks, which has one entry. A TTL of 0 stands for a release.
    void write_lock(int node, int ago_ms, int revision, int ttl_ms, int complete_ms = 60'000) {
        const Value::Map write{{"lock", "lock/a"},        {"revision", revision},
                               {"released", ttl_ms == 0}, {"ttl_ms", ttl_ms},
                               {"ago_ms", ago_ms},        {"client", "app:1"},
                               {"renewed", renewed}};
        looks.back().nodes.at(node - 1).vitals.value =
            Value::Map{{"locks", Value::List{write}}, {"locks_complete_ms", complete_ms}};
        looks.journals.stale_locks.insert(revision);
    }

    // Returns the kinds that persist, a bar, and the recent kinds.
    std::string kinds() const {
        const Diagnosis diagnosis = diagnose(looks);
        std::string all;
        for (const Finding& finding : diagnosis.findings) all += std::string(finding.kind) + " ";
        all += "|";
        for (const Finding& finding : diagnosis.recent) all += " " + std::string(finding.kind);
        return all;
    }
    std::string text() const { return diagnosis_text(diagnose(looks).record()); }

    Looks looks;
    bool renewed = true;  // The writes to locks are renewals.
};

#define EXPECT_TEXT(part) EXPECT_TRUE(text().contains(part)) << text()

TEST_F(JournalFindings, TheHiccupsOfABusyMachineAreNoFindings) {
    note(3s, 1, {.kind = Incident::stalled, .took = 900ms});
    note(3s, 2, {.kind = Incident::slow_sync, .took = 300ms});
    note(2s, 2, {.kind = Incident::slow_request, .took = 900ms, .code = "SET"});
    note(1s, 2, {.kind = Incident::slow_request, .took = 9s, .code = "SNAPSHOT"});
    note(1s, 3, {.kind = Incident::refused, .code = "BUSY", .reason = Incident::Reason::stopping});
    EXPECT_EQ(kinds(), "|");
    EXPECT_EQ(diagnose(looks).state, "healthy");
}

TEST_F(JournalFindings, AProblemPersistsWhileItRecursAndIsForgottenInTheEnd) {
    const Incident slow{.kind = Incident::slow_disk, .took = 70ms};
    note(6min, 2, slow);
    EXPECT_EQ(kinds(), "|");
    note(3s, 2, slow);
    EXPECT_EQ(kinds(), "| slow-disk");
    EXPECT_EQ(diagnose(looks).state, "healthy");
    note(2s, 2, slow);
    EXPECT_EQ(kinds(), "slow-disk |");
    EXPECT_TEXT("The cluster is available, but n2's disk is slow: 70 ms");
    looks.journals.read_at += 10s;
    EXPECT_TEXT("- 12 s ago: n2's disk was slow");
}

TEST_F(JournalFindings, ADiskIsNoLongerSlowOnceItsSyncsAreFast) {
    for (const Duration ago : {3s, 2s}) note(ago, 2, {.kind = Incident::slow_disk, .took = 70ms});
    looks.back().nodes[1].figures = {.counters = {.time = 1s}, .live = true};
    Look later = looks.back();
    later.nodes[1].figures.counters.time = 2s;
    later.nodes[1].figures.counters.syncs.add(1ms);
    looks.add(std::move(later));
    EXPECT_EQ(kinds(), "| slow-disk");
}

TEST_F(JournalFindings, AFrozenLeaderIsTheCauseOfASlowRequest) {
    note(5s, 2, {.kind = Incident::slow_request, .took = 2s, .code = "SET", .keys = "k"});
    note(5s, 1, {.kind = Incident::stalled, .took = 2200ms});
    EXPECT_EQ(kinds(), "| paused slow-request");
    EXPECT_TEXT("n1 was frozen for up to 2 s as the leader");
    EXPECT_TEXT("n2 took 2 s for a SET of k from app:1, because n1 did not run");
}

TEST_F(JournalFindings, ARequestThatHasWaitedForTheFirstLeaderIsNoFinding) {
    looks.journals.clues.clear();
    note(9s, 1, {Incident::started});
    note(6s, 1, {Incident::elected, Term(1)});
    note(5s, 1, {.kind = Incident::slow_request, .took = 3s, .code = "SCAN"});
    EXPECT_EQ(kinds(), "|");
    note(1s, 1, {.kind = Incident::slow_request, .took = 3s, .code = "SCAN"});
    EXPECT_EQ(kinds(), "| slow-request");
}

TEST_F(JournalFindings, OnlyAnElectionThatNobodyWantedIsAFinding) {
    note(61s, 2, {Incident::asked_to_lead, Term(1)});
    note(60s, 2, {Incident::campaigns_at_once, Term(2)});
    note(60s, 2, {Incident::elected, Term(2)});
    EXPECT_EQ(kinds(), "|");
    note(30s, 3, {Incident::leader_silent, Term(2), NodeId(2), 400ms});
    note(30s, 3, {Incident::campaigns, Term(3)});
    note(30s, 3, {Incident::elected, Term(3)});
    note(29s, 2, {.kind = Incident::stalled, .took = 1500ms});
    EXPECT_EQ(kinds(), "| election paused");
    EXPECT_TEXT("The cluster elected n3 in term 3, because n2 did not run");
}

TEST_F(JournalFindings, ClientsAreNamedAndTheGravestProblemComesFirst) {
    using enum Incident::Reason;
    note(1s, 1, {.kind = Incident::refused, .code = "BAD_REQUEST"}, "BAD_REQUEST: no value");
    note(2s, 1, {.kind = Incident::hot_key, .keys = "counter"}, "40 of 41 writes failed");
    note(3s, 2, {.kind = Incident::refused, .code = "BUSY", .reason = fell_behind, .keys = "f/*"});
    note(4s, 3, {.kind = Incident::large_scans, .keys = "big/*", .sender = "from dump:2"}, "8 MiB");
    note(5s, 3, {.kind = Incident::flood, .code = "SET", .sender = "from loader:3"}, "9000");
    EXPECT_EQ(kinds(), "| flood large-scan dropped-watch hot-key refused");
    EXPECT_TEXT("n3 has had a flood from loader:3");
    EXPECT_TEXT("large scans of big/* from dump:2");
    EXPECT_TEXT("n2 ended a watch of f/* from app:1");
    EXPECT_TEXT("the key counter: 40 of 41");
    EXPECT_TEXT("from app:1: BAD_REQUEST: no value.");
}

TEST_F(JournalFindings, HiddenKeysAndSendersAppearInNoFinding) {
    for (const Incident::Kind kind : {Incident::refused, Incident::hot_key, Incident::large_scans,
                                      Incident::flood, Incident::slow_request})
        note(1s, 1, {.kind = kind, .took = 2s, .code = "SET", .keys = "secret"},
             kind == Incident::refused ? "secret" : "");
    looks.journals.hides_keys = true;
    EXPECT_EQ(kinds(), "| flood large-scan hot-key slow-request refused");
    EXPECT_FALSE(text().contains("secret") || text().contains("app:1")) << text();
}

TEST_F(JournalFindings, ALockIsStaleOnceItsRenewalIsOverdue) {
    write_lock(1, 4'000, 5, 10'000);
    EXPECT_EQ(kinds(), "|");
    write_lock(1, 6'000, 5, 10'000);
    EXPECT_TEXT("holder of lock/a has not renewed it for 6 s, so it expires in 4 s");
    EXPECT_TEXT("The last renewal came from app:1.");
    write_lock(1, 11'000, 5, 10'000);
    EXPECT_EQ(kinds(), "| stale-lock");
}

TEST_F(JournalFindings, AStaleLockIsTheApplicationsProblem) {
    write_lock(1, 6'000, 5, 10'000);
    EXPECT_TEXT("- In an application: the holder of lock/a");
    EXPECT_EQ(diagnose(looks).state, "healthy");
}

TEST_F(JournalFindings, AKeyThatWasNeverRenewedIsNoStaleLock) {
    renewed = false;
    write_lock(1, 6'000, 5, 10'000);
    EXPECT_EQ(kinds(), "|");
}

TEST_F(JournalFindings, ALockThatHasExpiredIsReportedAfterATakeoverAtAnotherNode) {
    write_lock(1, 11'000, 5, 10'000);
    write_lock(2, 500, 6, 10'000);
    EXPECT_EQ(kinds(), "| stale-lock");
}

TEST_F(JournalFindings, ALoggedErrorPersistsUntilItsRepetitionIsOverdue) {
    std::vector<node::LoggedError>& errors = looks.back().nodes[1].figures.errors;
    errors = {{.text = "the backup failed", .ago = 1s, .count = 1}};
    EXPECT_EQ(kinds(), "| error");
    errors = {{.text = "the backup failed", .ago = 9min, .pause = 10min, .count = 7}};
    EXPECT_TEXT("is available, but n2 has logged an error 7 times: the backup failed.");
    looks.journals.hides_keys = true;
    EXPECT_FALSE(text().contains("backup"));
    errors[0].ago = 21min;
    EXPECT_EQ(kinds(), "|");
}

TEST_F(JournalFindings, AWriteThatMayTakeEffectIsNotCalledRefused) {
    note(1s, 1, {.kind = Incident::refused, .code = "TIMEOUT"});
    EXPECT_TEXT("n1 gave up on a request");
}

TEST_F(JournalFindings, ALongMessageKeepsItsRemedy) {
    const std::string message = std::string(300, 'x') + "; raise the quota";
    note(1s, 1, {.kind = Incident::refused, .code = "QUOTA_EXCEEDED"}, message);
    EXPECT_TEXT(message);
}

TEST_F(JournalFindings, ALockIsNotStaleUnlessTheStoreConfirmsIt) {
    write_lock(1, 6'000, 5, 10'000);
    looks.journals.stale_locks.clear();
    EXPECT_EQ(kinds(), "|");
}

TEST_F(JournalFindings, ALockMayBeRenewedOrReleasedAtAnotherNode) {
    write_lock(1, 8'000, 5, 10'000);
    write_lock(2, 1'000, 6, 10'000);
    EXPECT_EQ(kinds(), "|");
    write_lock(2, 7'000, 6, 0);
    EXPECT_EQ(kinds(), "|");
}

TEST_F(JournalFindings, ALockIsNotJudgedIfANodeMayHaveForgottenItsRelease) {
    write_lock(1, 8'000, 5, 10'000);
    write_lock(2, 9'000, 4, 0, /*complete_ms=*/7'000);
    EXPECT_EQ(kinds(), "|");
    looks.back().nodes[1].vitals.value = {};  // The node has reported no locks.
    EXPECT_EQ(kinds(), "|");
}

#undef EXPECT_TEXT

TEST(FindingLines, EachProblemGetsItsLineBeforeAnyGetsItsAdvice) {
    using Lines = std::vector<std::string>;
    const Value findings = Value::List{Value::Map{{"text", "one\x1b"}, {"advice", "a"}},
                                       Value::Map{{"text", "two"}, {"advice", "b"}},
                                       Value::Map{{"text", "three"}, {"advice", "b"}}};
    EXPECT_EQ(finding_lines(findings, 80, 9).lines,
              (Lines{"- one\\x1b", "  a", "- two", "  b", "- three"}));
    EXPECT_TRUE(finding_lines(findings, 80, 5).complete);
    EXPECT_EQ(finding_lines(findings, 80, 3).lines, (Lines{"- one\\x1b", "- two", "- three"}));
    EXPECT_EQ(finding_lines(findings, 80, 2).lines, (Lines{"- one\\x1b", "- and 2 more"}));
    EXPECT_FALSE(finding_lines(findings, 80, 0).complete);
}

}  // namespace journal_findings_test
}  // namespace raftbus::observe
