// SPDX-License-Identifier: MPL-2.0
#include "observe/why/diagnosis.hpp"

#include <gtest/gtest.h>

#include "base/program/json.hpp"

namespace raftbus::observe::diagnosis_test {
namespace {

using namespace std::chrono_literals;

// Three voters, of which n1 leads. `of_n3` replaces fields of that node's status.
Look three(Duration at, int commit, const Value::Map& of_n3 = {}) {
    Look look{.at = at};
    for (std::uint64_t node = 1; node <= 3; ++node) {
        Value::Map status = node == 3 ? of_n3 : Value::Map();
        status.insert(status.end(), {{"role", node == 1 ? "leader" : "follower"},
                                     {"leader", 1},
                                     {"term", 2},
                                     {"commit", commit},
                                     {"applied", commit}});
        look.nodes.push_back({{.node = node, .kind = "voter", .status = status},
                              {.counters = {.time = at + 1h}, .live = true}});
    }
    return look;
}

std::string kinds(std::deque<Look> looks) {
    std::string all;
    for (const Finding& finding : diagnose({std::move(looks)}).findings)
        all += std::string(finding.kind) + std::to_string(finding.node) + " ";
    return all;
}

TEST(Diagnosis, ABusyNodeIsAlwaysALittleBehind) {
    EXPECT_EQ(kinds({three(0s, 1'000), three(2s, 900'000, {{"applied", 800'000}})}), "");
    EXPECT_EQ(kinds({three(0s, 1'000), three(2s, 1'000, {{"applied", 999}})}), "lagging3 ");
}

TEST(Diagnosis, AnOldLeaderIsCutOffOnlyIfThatLasts) {
    const Value::Map old{{"role", "leader"}, {"leader", 3}, {"term", 1}};
    EXPECT_EQ(kinds({three(0s, 1, old), three(1s, 1), three(2s, 1, old)}), "");
    EXPECT_EQ(kinds({three(0s, 1, old), three(2s, 1, old)}), "cut-link3 quorum-one-away0 ");
}

// n1 and n3 have each sent ten messages to the other, and have heard this many.
std::string cut_between_n1_and_n3(std::uint64_t heard_by_n1, std::uint64_t heard_by_n3) {
    const Value::Map leaderless{{"leader", 0}};
    std::deque<Look> looks{three(0s, 1, leaderless), three(2s, 1, leaderless)};
    looks[1].nodes[0].figures.counters.peers = {{NodeId(3), 10, heard_by_n1}};
    looks[1].nodes[2].figures.counters.peers = {{NodeId(1), 10, heard_by_n3}};
    const std::string text = diagnose({std::move(looks)}).findings.at(0).text;
    return text.substr(text.find(": ") + 2);
}

TEST(Diagnosis, ACutHasADirection) {
    EXPECT_EQ(cut_between_n1_and_n3(10, 0),
              "messages from n1 to n3 are lost, but the other direction works.");
    EXPECT_EQ(cut_between_n1_and_n3(0, 10),
              "messages from n3 to n1 are lost, but the other direction works.");
    EXPECT_EQ(cut_between_n1_and_n3(0, 0), "messages are lost in both directions.");
}

TEST(Diagnosis, EachFailedCheckOfReadinessIsAFinding) {
    const std::pair<Value::Map, std::string_view> cases[] = {
        {{{"member", false}}, "removed from the cluster"},
        {{{"behind", 30'000}}, ""},
        {{{"stalled", "entry 7"}}, "stalled: entry 7"},
        {{{"storage_answers", false}}, "disk not responding"},
        {{{"storage_full", true}}, "disk full"},
        {{{"damaged", "a table"}}, "a table"},
        {{{"diverged", Value::Map{{"index", 9}}}}, "diverged at index 9"}};
    for (const auto& [status, label] : cases) {
        const Finding finding = diagnose({{three(0s, 1, status)}}).findings.at(0);
        EXPECT_EQ(finding.node, 3U) << finding.text;
        EXPECT_EQ(finding.label, label);
    }
}

TEST(Diagnosis, NodesThatRunNeedNotBeBroughtBack) {
    Look look = three(0s, 1, {{"storage_full", true}});
    look.nodes[1].status = look.nodes[2].status;
    EXPECT_TRUE(diagnose({{look}}).findings.at(0).advice.starts_with("All nodes are running"));
    look.nodes[1].status.reset();
    EXPECT_TRUE(diagnose({{look}}).findings.at(0).advice.starts_with("Bring the failed nodes"));
}

TEST(Diagnosis, TheAlarmsOfTheStoreAreFindings) {
    const auto with_alarm = [](std::string_view cause) {
        Look look = three(0s, 1);
        const Value::Map alarm{{"node", 2}, {"cause", cause}};
        look.nodes[0].status = Value::Map{
            {"role", "leader"}, {"leader", 1}, {"term", 2}, {"alarms", Value::List{alarm}}};
        return look;
    };
    EXPECT_EQ(kinds({with_alarm("quota")}), "alarm0 ");
    EXPECT_EQ(kinds({with_alarm("manual")}), "alarm0 ");
    EXPECT_EQ(kinds({with_alarm("disk")}), "") << "the node itself reports its full disk";
}

TEST(Diagnosis, AnOpenPortIsListedButDoesNotImpairTheCluster) {
    const Look look = three(0s, 1, {{"security", "insecure"}});
    EXPECT_EQ(kinds({look}), "insecure3 ");
    EXPECT_EQ(diagnose({{look}}).state, "healthy");
}

TEST(Diagnosis, AClusterIsHealthyOnlyIfAllVotersAgree) {
    EXPECT_EQ(diagnose({{three(0s, 1), three(2s, 1)}}).state, "healthy");
    EXPECT_EQ(diagnose({{three(0s, 1), three(2s, 1, {{"leader", 0}})}}).state, "impaired");
}

TEST(Diagnosis, TheReplyToAPollIsNoSlowClient) {
    const Value::Map poll{{"unread_bytes", 2'000}}, backlog{{"unread_bytes", 2'000'000}};
    EXPECT_EQ(kinds({three(0s, 1, poll), three(2s, 1, poll)}), "");
    EXPECT_EQ(kinds({three(0s, 1, backlog), three(2s, 1, backlog)}), "slow-client3 ");
}

TEST(Diagnosis, ANodeIsCrowdedOnlyIfThatLasts) {
    std::deque<Look> looks{three(0s, 1), three(2s, 1)};
    looks[1].nodes[2].reason = "no answer";
    EXPECT_EQ(kinds(looks), "");
    looks[0].nodes[2].reason = "no answer";
    EXPECT_EQ(kinds(looks), "crowded3 ");
}

TEST(Diagnosis, TheObserversClockDoesNotCount) {
    Look look = three(0s, 1);
    for (NodeLook& node : look.nodes) node.vitals.clock_ahead = 1h;
    EXPECT_EQ(kinds({look}), "");
    look.nodes[1].vitals.clock_ahead = 0s;
    EXPECT_EQ(kinds({look}), "clock2 ");
}

TEST(Json, DepthAndNumbersHaveLimits) {
    EXPECT_FALSE(from_json(std::string(70, '[') + std::string(70, ']')));
    EXPECT_FALSE(from_json("1e999"));
}

}  // namespace
}  // namespace raftbus::observe::diagnosis_test
