// SPDX-License-Identifier: MPL-2.0
// Requests about the cluster: STATUS, MEMBERS, LOG, ELECT.
#include <gtest/gtest.h>

#include "storage/commands/command.hpp"
#include "tests/testing/gateway_scene.hpp"

namespace raftbus {
namespace gateway_reports_test {

using namespace testing;

ReplicatorReport members_report(std::uint64_t ask) {
    return {ask,
            LogIndex(1),
            LogIndex(9),
            LogIndex(8),
            {{NodeId(1), true, "tcp://a:1", ""}, {NodeId(2), false, "tcp://b:1", ""}},
            true,
            true,
            1,
            true};
}

TEST(GatewayStatus, StatusIsPutTogetherFromAllActors) {
    GatewayScene node({.cluster = "c1", .version = "1.2", .client = "tcp://a:2"});
    node.deliver(Introduction{"tcp://b:2", "tcp://b:3"}, {NodeId(2), ActorName::gateway});
    node.deliver(PeersUnreachable{{{NodeId(2), "connection refused"}}});
    node.deliver(LongestTurn{4'098, "state_machine, LogRead"});
    node.pass(1500ms);
    node.ask_all({{{"op", "STATUS"}, {"id", 1}}, {{"op", "MEMBERS"}, {"id", 2}}});
    const auto asked = node.context.take<AskReport>();
    ASSERT_EQ(asked.size(), 3u);
    const std::uint64_t ask = asked[0].ask;
    node.deliver(StateReport{ask, LogIndex(7), 0xabc, 5});
    node.deliver(members_report(ask));
    EXPECT_TRUE(node.take_replies().empty());
    node.deliver(ElectionReport{ask, RoleName::pre_candidate, Term(7), NodeId(0)});

    const auto replies = node.take_replies();
    ASSERT_EQ(replies.size(), 2u);
    Json status = replies[0].second;
    EXPECT_EQ(status["settings"].size(), std::size(kTunables));
    EXPECT_EQ(
        status["settings"][4],
        (Json{
            {"name", "value-bytes-max"}, {"value", 1 << 20}, {"source", "node"}, {"revision", 0}}));
    status.erase("settings");
    const Json members = {{{"node", 1},
                           {"kind", "voter"},
                           {"peer", "tcp://a:1"},
                           {"client", "tcp://a:2"},
                           {"trace", ""},
                           {"promote", false},
                           {"speaks", {kVersions.oldest, kVersions.newest}},
                           {"bound", false}},
                          {{"node", 2},
                           {"kind", "learner"},
                           {"peer", "tcp://b:1"},
                           {"client", "tcp://b:2"},
                           {"trace", "tcp://b:3"},
                           {"promote", false},
                           {"speaks", Json::array()},
                           {"bound", false}}};
    EXPECT_EQ(status, (Json{{"ok", true},
                            {"id", 1},
                            {"node", 1},
                            {"cluster", "c1"},
                            {"role", "candidate"},
                            {"term", 7},
                            {"leader", 0},
                            {"first", 1},
                            {"last", 9},
                            {"commit", 8},
                            {"applied", 7},
                            {"digest", "0000000000000abc"},
                            {"members", members},
                            {"version", "1.2"},
                            {"uptime_ms", 1500},
                            {"client", "tcp://a:2"},
                            {"trace", ""},
                            {"storage_answers", true},
                            {"storage_full", true},
                            {"alarms", {{{"node", 1}, {"cause", "disk"}}}},
                            {"unreachable", {{{"node", 2}, {"reason", "connection refused"}}}},
                            {"keys", 5},
                            {"member", true},
                            {"in_flight", 2},
                            {"in_flight_bytes", 45},
                            {"unread_bytes", 0},
                            {"clients", 0},
                            {"clients_refused", 0},
                            {"cluster_version", 1},
                            {"speaks", {kVersions.oldest, kVersions.newest}},
                            {"longest_turn_us", 4'098},
                            {"longest_turn", "state_machine, LogRead"},
                            {"most_work", 0},
                            {"parcel_max", 64},
                            {"large_value_bytes", 0},
                            {"value_file_bytes", 0},
                            {"value_pinned_bytes", 0},
                            {"log_bytes", 0},
                            {"cluster_name", "c1"},
                            {"security", "loopback"},
                            {"unauthorized", 0},
                            {"behind", 1},
                            {"leases", 0},
                            {"history_first", 0},
                            {"history_bytes", 0},
                            {"incarnation", 0}}));
    EXPECT_EQ(replies[1].second, (Json{{"ok", true}, {"id", 2}, {"members", members}}));
}

TEST(GatewayStatus, TheBusIsToldHowRequestsEndedAndHowFarThisNodeIsBehind) {
    GatewayScene node;
    node.ask_all({{{"op", "NO-OP"}, {"timeout_ms", 100}}, {{"op", "GET"}}});
    node.pass(100ms);
    node.deliver(AskReport{42});
    const std::uint64_t ask = node.context.take<AskReport>().at(0).ask;
    node.deliver(StateReport{ask, LogIndex(7)});
    node.deliver(
        ReplicatorReport{.ask = ask, .commit = LogIndex(8), .leader_commit = LogIndex(57)});
    node.deliver(ElectionReport{ask});

    const GatewayReport report = node.context.take<GatewayReport>().at(0);
    EXPECT_EQ(report.ask, 42u);
    EXPECT_EQ(Json::from_msgpack(report.status.view())["behind"], 50);
    TimeBuckets at_once, late;
    at_once.add(0ms);
    late.add(100ms);
    EXPECT_EQ(report.requests, (std::vector<RequestTimes>{{"none", "BAD_REQUEST", at_once},
                                                          {"NO-OP", "NO_LEADER", late}}));
}

TEST(GatewayStatus, APeerThatComesUpIsToldWhereClientsConnect) {
    GatewayScene node({.client = "tcp://a:2", .trace = "tcp://a:3"});
    node.deliver(PeerUp{NodeId(2)});
    EXPECT_EQ(node.context.sent[0].to, (Address{NodeId(2), ActorName::gateway}));
    EXPECT_EQ(node.sent<Introduction>(), (Introduction{"tcp://a:2", "tcp://a:3"}));
}

// A learner asks for no votes. Without this it would never hear that it was removed.
TEST(GatewayStatus, WithoutALeaderAllPeersHearOfThisNode) {
    GatewayScene node({.client = "tcp://a:2", .trace = "tcp://a:3"});
    node.deliver(LeaderChanged{Term(7), NodeId(2)});
    node.deliver(PeerUp{NodeId(2)});
    node.deliver(PeerUp{NodeId(3)});
    node.context.sent.clear();
    node.deliver(LeaderChanged{Term(7), NodeId()});
    EXPECT_EQ(node.count<Introduction>(), 2U);
}

TEST(GatewayStatus, ALostIntroductionIsAskedForAndGiven) {
    GatewayScene node({.client = "tcp://a:2", .trace = "tcp://a:3"});
    const Address peer{NodeId(2), ActorName::gateway};
    node.deliver(PeerUp{NodeId(2)});
    node.context.sent.clear();
    node.deliver(Introduction{"tcp://b:2", "tcp://b:3"}, peer);
    EXPECT_EQ(node.count<Introduction>(), 0U) << "it was told a moment ago";
    node.pass(1100ms);
    node.deliver(Introduction{"tcp://b:2", "tcp://b:3"}, peer);
    EXPECT_EQ(node.count<Introduction>(), 1U) << "it asks by introducing itself again";
}

Batch batch(std::uint64_t first, std::uint64_t term, const std::vector<Command>& commands) {
    std::string body;
    for (const Command& command : commands) append_command(body, command);
    BatchHeader header{.first = LogIndex(first),
                       .count = static_cast<std::uint32_t>(commands.size()),
                       .term = Term(term),
                       .leader = NodeId(3)};
    return {header, SharedBytes::own(std::move(body))};
}
Batch leaders_no_op(std::uint64_t index, std::uint64_t term) {
    Batch batch;
    batch.header = {.kind = BatchKind::no_op,
                    .first = LogIndex(index),
                    .count = 1,
                    .term = Term(term),
                    .leader = NodeId(3)};
    return batch;
}

std::vector<int> indexes(const Json& reply) {
    std::vector<int> indexes;
    for (const Json& entry : reply.at("entries")) indexes.push_back(entry.at("index"));
    return indexes;
}

TEST(GatewayLogReads, EntriesAreReadPieceByPieceFromTheOldestOneLeft) {
    GatewayScene node;
    node.ask(Json{{"op", "LOG"}, {"from", 0}, {"limit", 3}});
    auto read = node.sent<ReadLog>();
    EXPECT_EQ(read.from, LogIndex(1));
    node.deliver(LogRead{read.request, LogIndex(4), LogIndex(9), {}});
    read = node.sent<ReadLog>();
    EXPECT_EQ(read.from, LogIndex(4));
    node.deliver(LogRead{read.request, LogIndex(4), LogIndex(9), {leaders_no_op(4, 2)}});
    read = node.sent<ReadLog>();
    EXPECT_EQ(read.from, LogIndex(5));
    node.deliver(LogRead{
        read.request,
        LogIndex(4),
        LogIndex(9),
        {batch(5, 2,
               {{CommandKind::set, "a", "x"}, {CommandKind::erase, "b"}, {CommandKind::no_op}})}});
    const Json reply = node.reply();
    EXPECT_EQ(indexes(reply), (std::vector<int>{4, 5, 6}));
    EXPECT_EQ(reply.at("entries").at(0).at("kind"), "no-op");
    EXPECT_EQ(reply.at("entries").at(1), (Json{{"index", 5},
                                               {"term", 2},
                                               {"leader", 3},
                                               {"kind", "set"},
                                               {"key", Json::binary({'a'})},
                                               {"value", Json::binary({'x'})}}));
    EXPECT_EQ(reply.at("entries").at(2).at("value"), nullptr);
    EXPECT_EQ(reply.at("more"), true);
    EXPECT_EQ(reply.at("first"), 4);
    EXPECT_EQ(reply.at("last"), 9);
}

TEST(GatewayLogReads, ItBeginsInTheMiddleOfABatchAndEndsWithTheLog) {
    GatewayScene node;
    node.ask(Json{{"op", "LOG"}, {"from", 6}});
    node.deliver(LogRead{node.sent<ReadLog>().request,
                         LogIndex(1),
                         LogIndex(7),
                         {batch(5, 2, std::vector<Command>(3))}});
    const Json reply = node.reply();
    EXPECT_EQ(indexes(reply), (std::vector<int>{6, 7}));
    EXPECT_EQ(reply.at("more"), false);
}

TEST(GatewayLogReads, BeyondTheEndThereIsNothing) {
    GatewayScene node;
    node.ask(Json{{"op", "LOG"}, {"from", 1000}});
    node.deliver(LogRead{node.sent<ReadLog>().request, LogIndex(1), LogIndex(7), {}});
    EXPECT_EQ(indexes(node.reply()), std::vector<int>{});
}

TEST(GatewayLogReads, AConfigurationIsShownAsText) {
    GatewayScene node;
    node.ask(Json{{"op", "LOG"}});
    Batch batch;
    batch.header = {.kind = BatchKind::config, .first = LogIndex(1), .count = 1, .term = Term(1)};
    batch.body =
        SharedBytes::own(encode_configuration(configuration_of({{NodeId(1)}, {NodeId(2), false}})));
    node.deliver(LogRead{node.sent<ReadLog>().request, LogIndex(1), LogIndex(1), {batch}});
    const Json entry = node.reply().at("entries").at(0);
    EXPECT_EQ(entry.at("kind"), "config");
    const std::string words = "[n1] learners=[n2]";
    EXPECT_EQ(entry.at("value"), Json::binary({words.begin(), words.end()}));
}

TEST(GatewayLogReads, OneIsReadAfterTheOther) {
    GatewayScene node;
    node.ask_all({{{"op", "LOG"}, {"id", 1}}, {{"op", "LOG"}, {"id", 2}}});
    const auto first = node.sent<ReadLog>();
    node.deliver(LogRead{first.request, LogIndex(1), LogIndex(0), {}});
    EXPECT_EQ(node.reply().at("id"), 1);
    node.deliver(LogRead{node.sent<ReadLog>().request, LogIndex(1), LogIndex(0), {}});
    EXPECT_EQ(node.reply().at("id"), 2);
}

TEST(GatewayElections, TheNodeCampaignsAndTheReplyNamesTheNewLeader) {
    GatewayScene node;
    node.leader(7, 1);
    node.ask(Json{{"op", "ELECT"}, {"node", 2}});
    ReplicatorReport voters = members_report(node.sent<AskReport>().ask);
    voters.members[1].voter = true;
    node.deliver(voters);
    EXPECT_EQ(node.context.sent[0].to, (Address{NodeId(2), ActorName::election}));
    node.sent<Campaign>();
    node.deliver(CampaignReply{Term(7), false}, {NodeId(2), ActorName::election});
    node.leader(8, 0);
    EXPECT_TRUE(node.take_replies().empty());
    node.leader(8, 2);
    EXPECT_EQ(node.reply(), (Json{{"ok", true}, {"leader", 2}, {"term", 8}}));
}

TEST(GatewayElections, ACampaignIsRepeatedUntilALaterTermHasALeader) {
    GatewayScene node;
    node.leader(7, 3);
    node.ask(Json{{"op", "ELECT"}, {"node", 2}});
    ReplicatorReport voters = members_report(node.sent<AskReport>().ask);
    voters.members[1].voter = true;
    node.deliver(voters);
    EXPECT_EQ(node.sent<Campaign>(), Campaign{NodeId(3)});
    node.pass(200ms);
    EXPECT_EQ(node.sent<Campaign>(), Campaign{NodeId(3)});

    // The target has just started, and is still in an older term.
    node.deliver(CampaignReply{Term(5), false}, {NodeId(2), ActorName::election});
    EXPECT_TRUE(node.take_replies().empty());
    node.pass(400ms);
    EXPECT_EQ(node.sent<Campaign>(), (Campaign{NodeId(3), false, Term(7)}));

    node.leader(8, 2);
    EXPECT_EQ(node.reply(), (Json{{"ok", true}, {"leader", 2}, {"term", 8}}));
    node.pass(5s);
    EXPECT_EQ(node.count<Campaign>(), 0u);
}

TEST(GatewayElections, ANodeThatLeadsAlreadyIsNamedAtOnce) {
    GatewayScene node;
    node.ask(Json{{"op", "ELECT"}});
    node.deliver(members_report(0));
    EXPECT_EQ(node.context.sent.back().to, (Address{NodeId(1), ActorName::election}));
    node.deliver(CampaignReply{Term(7), true}, {NodeId(1), ActorName::election});
    EXPECT_EQ(node.reply(), (Json{{"ok", true}, {"leader", 1}, {"term", 7}}));
}

TEST(GatewayElections, ANodeThatIsNotAMemberIsRefusedAndTheMembersAreNamed) {
    GatewayScene node;
    node.ask(Json{{"op", "ELECT"}, {"node", 77}});
    node.deliver(members_report(0));
    const Json reply = node.reply();
    expect_failure(reply, "BAD_REQUEST", "no");
    EXPECT_NE(reply.at("message").get<std::string>().find("members are 1, 2"), std::string::npos);
    EXPECT_EQ(node.count<Campaign>(), 0u);
}

TEST(GatewayElections, ALearnerIsRefused) {
    GatewayScene node;
    node.ask(Json{{"op", "ELECT"}, {"node", 2}});
    node.deliver(members_report(0));
    const Json reply = node.reply();
    expect_failure(reply, "BAD_REQUEST", "no");
    EXPECT_NE(reply.at("message").get<std::string>().find("a learner"), std::string::npos);
    EXPECT_EQ(node.count<Campaign>(), 0u);
}

TEST(GatewayElections, WithoutALeaderInTimeItFails) {
    GatewayScene node;
    node.ask(Json{{"op", "ELECT"}});
    node.deliver(members_report(0));
    node.pass(5s);
    expect_failure(node.reply(), "NO_LEADER", "no");
}

}  // namespace gateway_reports_test
}  // namespace raftbus
