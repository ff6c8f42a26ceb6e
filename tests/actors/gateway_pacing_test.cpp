// SPDX-License-Identifier: MPL-2.0
// Requests that wait in the gateway: for the node to catch up, for their turn to scan, and for room
// among the expensive writes.
#include <gtest/gtest.h>

#include "tests/testing/gateway_scene.hpp"

namespace raftbus {
namespace gateway_pacing_test {

using testing::GatewayScene;
using testing::Json;

// ---- after a start

class StartedGateway : public ::testing::Test {
protected:
    // The leader has committed index 9, where the cluster has these settings.
    void catch_up(std::vector<SettingValue> settings = {}) {
        node.leader(1, 2);
        node.deliver(ReadIndexReply{.read = node.sent<ReadIndex>().read, .index = LogIndex(9)},
                     {NodeId(2), ActorName::replicator});
        node.applied(8, 1);
        EXPECT_EQ(node.count<Propose>() + node.take_replies().size(), 0U);
        node.speaks(kVersions.newest);
        node.deliver(SettingsChanged{std::move(settings)},
                     node.neighbour(ActorName::state_machine));
        node.applied(9, 1);
    }

    GatewayScene node{{.value_bytes_max = 4}, 1, /*caught_up=*/false};
};

TEST_F(StartedGateway, TakesWhatTheClustersLimitAllows) {
    node.ask(testing::set(1, "k", "12345"));
    catch_up({{"value-bytes-max", 5, LogIndex(9)}});
    EXPECT_EQ(node.sent<Propose>().count, 1U);
}

TEST_F(StartedGateway, RefusesWhatTheClustersLimitForbids) {
    node.ask(testing::set(1, "k", "123"));
    catch_up({{"value-bytes-max", 2, LogIndex(9)}});
    testing::expect_failure(node.reply(), "TOO_LARGE", "no");
}

TEST_F(StartedGateway, KeepsTheTraceContext) {
    const std::string context = "00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01";
    node.ask({{"op", "SET"}, {"key", "k"}, {"value", "v"}, {"traceparent", context}});
    catch_up();
    EXPECT_EQ(CommandReader(node.sent<Propose>().body.view()).next()->traceparent, context);
}

TEST_F(StartedGateway, DoesNotCallAnOperationUnsupportedWhileItLags) {
    node.leader(1, 2);
    node.ask({{"op", "INCREMENT"}, {"key", "n"}});
    node.pass(GatewayOptions().timeout_default + 1s);
    testing::expect_failure(node.reply(), "NO_LEADER", "no");
}

// ---- scans

Json count(const std::string& prefix, std::uint64_t timeout_ms = 60'000) {
    return {
        {"op", "COUNT"}, {"prefix", prefix}, {"consistency", "local"}, {"timeout_ms", timeout_ms}};
}
// The state machine gives the first query of the group one turn.
void give_a_turn(GatewayScene& node, const ReadState& group) {
    node.deliver(
        StateRead{group.read, LogIndex(1), {Unfinished{std::get<RangeQuery>(group.queries.at(0))}}},
        node.neighbour(ActorName::state_machine));
}

TEST(Scans, GetNoTurnAfterTheirDeadline) {
    GatewayScene node;
    node.ask_all(std::vector(400, count("k/", 200)));
    const std::vector<ReadState> groups = node.context.take<ReadState>();
    node.pass(1s);
    for (const ReadState& group : groups) give_a_turn(node, group);
    EXPECT_EQ(node.count<ReadState>(), 0U);
}

TEST(Scans, WithALongTimeoutOutlastThoseWithAShortOne) {
    GatewayScene node;
    node.ask_all(std::vector(400, count("hasty/", 200)));
    node.ask_all({count("patient/")}, "other");
    const std::vector<ReadState> groups = node.context.take<ReadState>();
    node.pass(1s);
    EXPECT_EQ(node.take_replies().size(), 400U);
    give_a_turn(node, groups.at(0));
    EXPECT_EQ(std::get<RangeQuery>(node.sent<ReadState>().queries.at(0)).scan.start.view(),
              "patient/");
}

TEST(Scans, OfOneClientDelayOtherReadsByAFewTurns) {
    GatewayScene node;
    for (int i = 0; i < 400; ++i) node.ask(count("many/"));
    const std::vector<ReadState> groups = node.context.take<ReadState>();
    EXPECT_LE(groups.size(), 4U);
    node.ask_all({{{"op", "GET"}, {"key", "k"}, {"consistency", "local"}}, count("one/")}, "other");
    EXPECT_TRUE(std::holds_alternative<GetQuery>(node.sent<ReadState>().queries.at(0)));
    give_a_turn(node, groups.at(0));
    EXPECT_EQ(std::get<RangeQuery>(node.sent<ReadState>().queries.at(0)).scan.start.view(), "one/");
}

// ---- expensive writes

class Appends : public ::testing::Test {
protected:
    Appends() { node.leader(1, 2); }
    static std::vector<Json> appends(std::size_t count) {
        return std::vector<Json>(count, {{"op", "APPEND"}, {"key", "journal"}, {"value", "+"}});
    }
    Propose apply(const Propose& proposal) {
        node.applied(index += proposal.count, 1,
                     {testing::written(proposal.proposal, 1, proposal.count)});
        return node.sent<Propose>();
    }

    GatewayScene node;
    std::uint64_t index = 0;
    static constexpr std::uint64_t kWindow = WritePacer::kLeastWindows.lookups;
};

TEST_F(Appends, AreProposedInAWindowThatFollowsTheirSpeed) {
    node.ask_all(appends(20 * kWindow));
    Propose proposal = node.sent<Propose>();
    EXPECT_EQ(proposal.count, kWindow);
    proposal = apply(proposal);
    EXPECT_EQ(proposal.count, 4 * kWindow);
    node.context.pass(2 * WritePacer::kWorkInLog);
    EXPECT_EQ(apply(proposal).count, 2 * kWindow);
}

TEST_F(Appends, DoNotWidenTheWindowOfSlowTransactions) {
    node.ask_all(appends(2 * kWindow));
    apply(node.sent<Propose>());
    const Json count{{"op", "COUNT"}, {"prefix", "many/"}};
    node.ask_all(std::vector<Json>(16, {{"op", "TXN"}, {"then", std::vector{count}}}), "slow");
    const Propose first = node.sent<Propose>();
    EXPECT_EQ(first.count, 2U);
    node.context.pass(800ms);
    EXPECT_EQ(apply(first).count, 1U);
}

TEST_F(Appends, ShareTheWindowWithTransactionsThatReadValues) {
    const Json get{{"op", "GET"}, {"key", "large"}};
    node.ask_all(std::vector<Json>(2 * kWindow, {{"op", "TXN"}, {"then", std::vector{get, get}}}));
    EXPECT_EQ(node.sent<Propose>().count, kWindow);
}

TEST_F(Appends, DelayOnlyTheWritesOfTheirOwnConnection) {
    node.ask_all(appends(kWindow + 1));
    const auto first = node.sent<Propose>();
    node.ask(testing::set(1, "own"));
    EXPECT_EQ(node.count<Propose>(), 0U);
    node.ask_all({testing::set(1, "other")}, "other");
    EXPECT_EQ(node.sent<Propose>().count, 1U);
    const Propose rest = apply(first);
    CommandReader commands(rest.body.view());
    EXPECT_EQ(commands.next()->kind, CommandKind::transaction);
    EXPECT_EQ(commands.next()->key, "own");
}

TEST_F(Appends, ThatTimeOutWhileTheyWaitAreNotExecuted) {
    node.ask_all(appends(kWindow));
    node.sent<Propose>();
    node.ask({{"op", "APPEND"}, {"key", "k"}, {"value", "+"}, {"timeout_ms", 100}});
    node.pass(200ms);
    testing::expect_failure(node.reply(), "BUSY", "no");
    EXPECT_EQ(node.count<Propose>(), 0U);
}

TEST_F(Appends, ThatTimeOutAfterTheirProposalKeepTheWindowUntilTheyAreApplied) {
    node.ask_all(std::vector<Json>(
        kWindow, {{"op", "APPEND"}, {"key", "k"}, {"value", "+"}, {"timeout_ms", 1}}));
    const auto abandoned = node.sent<Propose>();
    node.pass(100ms);
    node.ask_all(appends(1));
    ASSERT_EQ(node.count<Propose>(), 0U);
    EXPECT_EQ(apply(abandoned).count, 1U);
}

TEST(LargeWrites, LeaveABoundedRoomForTheSmallWritesOfOtherConnections) {
    GatewayScene node;
    node.leader(1, 2);
    const Json large = testing::set(1, "large", std::string(400'000, 'v'));
    node.ask_all({large, large});
    EXPECT_EQ(node.sent<Propose>().count, 1U);
    node.ask_all(std::vector(100, testing::set(1, "small", std::string(4'000, 'v'))), "other");
    EXPECT_EQ(node.sent<Propose>().count, 16U);
}

Json renewal_of_lock(const std::string& value, const std::string& if_value) {
    return {
        {"op", "SET"}, {"key", "lock/a"}, {"value", value}, {"if_value", if_value}, {"ttl_ms", 9}};
}

TEST_F(Appends, AreOvertakenOnlyByABoundedNumberOfLockRenewals) {
    node.ask_all(appends(kWindow + 1));
    node.sent<Propose>();
    const std::string large(5'000, 'v');
    Json permanent = renewal_of_lock("mine", "mine");
    permanent.erase("ttl_ms");
    node.ask_all({renewal_of_lock("new", "old"), renewal_of_lock(large, large), permanent});
    EXPECT_EQ(node.count<Propose>(), 0U);
    node.ask_all(std::vector(2 * WritePacer::kLockRenewalsMax, renewal_of_lock("mine", "mine")));
    EXPECT_EQ(node.sent<Propose>().count, WritePacer::kLockRenewalsMax);
}

TEST(Renewals, OfLocksMayExceedTheLimitOnRequests) {
    GatewayScene node({.requests_max = 64, .requests_per_client_max = 64});
    node.ask_all(std::vector(64, testing::set(1, "k")));
    node.ask(renewal_of_lock("mine", "mine"));
    EXPECT_TRUE(node.take_replies().empty());
    node.ask(renewal_of_lock("new", "old"));
    testing::expect_failure(node.reply(), "BUSY", "no");
}

TEST(Renewals, CountByTheirLeasesAgainstTheBytesInFlight) {
    GatewayScene node({.bytes_max = 200'000});
    const Json renew{{"op", "RENEW"}, {"leases", std::vector(1'000, 1)}};
    node.ask_all({renew, renew});
    testing::expect_failure(node.reply(), "BUSY", "no");
}

}  // namespace gateway_pacing_test
}  // namespace raftbus
