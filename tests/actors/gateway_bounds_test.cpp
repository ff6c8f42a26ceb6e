// SPDX-License-Identifier: MPL-2.0
// Clients keep sending requests while the node's other actors do not answer: requests end at their
// deadlines, and what remains of them stays bounded.
#include <gtest/gtest.h>

#include "tests/testing/gateway_scene.hpp"

namespace raftbus {
namespace gateway_bounds_test {

using namespace testing;

// Sends the request `times` times, and each time waits for its deadline.
void ask_in_vain(GatewayScene& node, Json request, int times) {
    request["timeout_ms"] = 1;
    for (int i = 0; i < times; ++i) {
        node.ask(request);
        node.pass(2ms);
    }
    EXPECT_EQ(node.gateway.in_flight().size(), 0u);
    node.take_replies();
}

TEST(GatewayBounds, SnapshotsThatAreNeverTaken) {
    GatewayScene node;
    ask_in_vain(node, {{"op", "SNAPSHOT"}}, 100);
    const auto asked = node.context.take<FlushState>();
    EXPECT_EQ(asked.size(), 16u);
    node.ask({{"op", "SNAPSHOT"}, {"id", 7}});
    for (const FlushState& ask : asked) node.deliver(StateFlushed{ask.ask, LogIndex(3)});
    EXPECT_TRUE(node.take_replies().empty());
    node.deliver(StateFlushed{node.sent<FlushState>().ask, LogIndex(4)});
    EXPECT_EQ(node.reply().at("id"), 7);
}

TEST(GatewayBounds, ReportsOfAStateThatIsBeingReplaced) {
    GatewayScene node;
    ask_in_vain(node, {{"op", "STATUS"}}, 100);
    EXPECT_EQ(node.context.take<AskReport>().size(), 3 * 16u);
}

TEST(GatewayBounds, PiecesOfBackupsThatAreNeverRead) {
    GatewayScene node;
    ask_in_vain(node, {{"op", "BACKUP"}}, 1'000);
    EXPECT_EQ(node.context.take<ReadBackup>().size(), 1'000u);
    node.ask({{"op", "BACKUP"}});
    const Json reply = node.reply();
    expect_failure(reply, "BUSY", "no");
    EXPECT_NE(reply.value("message", "").find("backups"), std::string::npos);
}

TEST(GatewayBounds, EntriesThatStorageDoesNotRead) {
    GatewayScene node;
    ask_in_vain(node, {{"op", "LOG"}}, 100);
    const auto asked = node.sent<ReadLog>();
    node.ask({{"op", "LOG"}, {"id", 7}});
    EXPECT_EQ(node.count<ReadLog>(), 0u);
    node.deliver(LogRead{asked.request, LogIndex(1), LogIndex(0), {}});
    node.deliver(LogRead{node.sent<ReadLog>().request, LogIndex(1), LogIndex(0), {}});
    EXPECT_EQ(node.reply().at("id"), 7) << "the others are forgotten";
}

TEST(GatewayBounds, WritesThatWaitForTheFloorAreRequestsInFlight) {
    GatewayOptions options;
    options.requests_max = 3;
    GatewayScene node(options, 1);
    node.leader(7, 2);
    for (int id = 1; id <= 4; ++id) node.ask({{"op", "SESSION"}, {"id", id}});
    const Json refused = node.reply();
    expect_failure(refused, "BUSY", "no");
    EXPECT_EQ(refused.at("id"), 4);
    EXPECT_EQ(node.count<Propose>(), 0u);
    node.speaks(kVersions.oldest);
    EXPECT_EQ(node.sent<Propose>().count, 3u);
}

// A follower whose disk is full applies nothing, and its reads wait for entries that the leader has
// committed.
TEST(GatewayBounds, ReadsOfAStateThatStaysBehind) {
    GatewayScene node;
    Json request = get(1, "a");
    request["consistency"] = "local";
    ask_in_vain(node, request, 300);
    const auto asked = node.context.take<ReadState>();
    EXPECT_EQ(asked.size(), 256u);
    request["id"] = 7;
    node.ask(request);
    EXPECT_EQ(node.count<ReadState>(), 0u);
    node.deliver(StateRead{asked[0].read, LogIndex(41), {GetAnswer{}}});
    const auto late = node.sent<ReadState>();
    EXPECT_EQ(late.queries.size(), 1u) << "the reads that were put off, except the expired ones";
    node.deliver(StateRead{late.read, LogIndex(41), {GetAnswer{}}});
    EXPECT_EQ(node.reply().at("id"), 7);
}

TEST(GatewayBounds, ListsForgetWhatWasAnswered) {
    InFlight in_flight({10, 10, 1'000});
    std::vector<RequestKey> list;
    std::size_t at = 4, longest = 0;
    for (int i = 0; i < 10'000; ++i) {
        list.push_back(in_flight.add({.route = SharedBytes::copy("client")}));
        in_flight.take(list.back());
        in_flight.prune(list, at, std::identity());
        longest = std::max(longest, list.size());
    }
    EXPECT_LE(longest, InFlight::kPruneFrom);
}

TEST(GatewayBounds, ElectionsAndChangesOfTheMembersThatWait) {
    for (const char* op : {"ELECT", "REMOVE"}) {
        GatewayScene node;
        const Json request = {{"op", op}, {"node", 2}};
        node.ask_all(std::vector<Json>(65, request));
        expect_failure(node.reply(), "BUSY", "no");
        node.pass(std::chrono::seconds(60));
        EXPECT_EQ(node.take_replies().size(), 64u);
        node.ask(request);
        EXPECT_TRUE(node.take_replies().empty()) << "there is room again";
    }
}

TEST(GatewayBounds, ABatchFitsIntoAMessageToAPeer) {
    EXPECT_FALSE(fault_in(GatewayOptions{.batch_bytes_max = 15 << 20}));
    EXPECT_TRUE(fault_in(GatewayOptions{.batch_bytes_max = (15 << 20) + 1}));
}

}  // namespace gateway_bounds_test
}  // namespace raftbus
