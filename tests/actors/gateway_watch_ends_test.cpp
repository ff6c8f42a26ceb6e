// SPDX-License-Identifier: MPL-2.0
// WATCH at the gateway: the numbers of messages, why watches end, and limits.
#include "tests/testing/routes.hpp"
#include "tests/testing/watch_scene.hpp"

namespace raftbus::testing {
namespace gateway_watch_ends_test {

// ---- numbers, which show a client that messages were lost

TEST(GatewayWatches, MessagesAreNumberedAndSoAreTheChangesOfARevision) {
    WatchScene scene;
    scene.ask(watch(1, "k", {{"progress_ms", 100}}));
    scene.state(Watching{WatchNumber(1), LogIndex(4), 77});
    scene.tell(1, {5, 7, 7, 8});
    scene.applied(8, 1);
    std::vector<Json> replies = scene.drain();
    ASSERT_EQ(replies.size(), 5U);
    EXPECT_EQ(replies[0]["incarnation"], 77);
    EXPECT_FALSE(replies[0].contains("seq"));
    const std::vector<int> parts = {0, 0, 1, 0};
    for (int i = 0; i < 4; ++i) {
        EXPECT_EQ(replies[i + 1]["seq"], i + 1);
        EXPECT_EQ(replies[i + 1]["part"], parts[i]);
    }
    scene.pass(110ms);
    scene.deliver(Stop{});
    replies = scene.drain();
    ASSERT_EQ(replies.size(), 2U);
    EXPECT_EQ(replies[0]["progress"], true);
    EXPECT_EQ(replies[0]["seq"], 5);
    EXPECT_EQ(replies[1]["error"], "BUSY");
    EXPECT_EQ(replies[1]["seq"], 6) << "the last message is numbered, too";
}

TEST(GatewayWatches, ContinueInTheMiddleOfARevision) {
    WatchScene scene;
    scene.ask(watch(1, "k", {{"from", 7}, {"from_part", 2}}));
    scene.state(Watching{WatchNumber(1), LogIndex(6), 77});
    scene.tell(1, {7, 7, 7, 8});
    const std::vector<Json> replies = scene.drain();
    ASSERT_EQ(replies.size(), 3U);
    EXPECT_EQ(replies[1]["revision"], 7);
    EXPECT_EQ(replies[1]["part"], 2);
    EXPECT_EQ(replies[1]["seq"], 1);
    EXPECT_EQ(replies[2]["part"], 0);
}

TEST(GatewayWatches, APieceOfThePastThatTheClientHasIsSkipped) {
    WatchScene scene;
    scene.ask(watch(1, "k", {{"from", 7}, {"from_part", 2}}));
    scene.state(Watching{WatchNumber(1), LogIndex(6), 77});
    scene.tell(1, {7, 7}, true);
    EXPECT_EQ(scene.drain().size(), 1U);
    EXPECT_EQ(scene.count<WatchCredit>(), 1U);
}

// ---- removed nodes, and revisions of other clusters

TEST(GatewayWatches, EndWhenThisNodeIsRemoved) {
    WatchScene scene;
    scene.ask_all({watch(1, "k"), watch(2, "k")});
    scene.begin(1, 4);
    scene.drain();
    scene.applied(7, 1);
    scene.deliver(ClusterChanged{.expelled = true}, GatewayScene::neighbour(ActorName::replicator));
    expect_failure(scene.reply(), "BUSY", "no");  // the watch that had not begun
    const std::vector<Json> replies = scene.drain();
    ASSERT_EQ(replies.size(), 1U);
    expect_failure(replies[0], "BUSY", "no");
    EXPECT_NE(replies[0]["message"].get<std::string>().find("removed"), std::string::npos);
    EXPECT_EQ(replies[0]["revision"], 7);
    EXPECT_EQ(scene.gateway.watches().size(), 0U);
    scene.ask(watch(1, "k"));
    expect_failure(scene.reply(), "BUSY", "no");
}

TEST(GatewayWatches, EndWhenNoLeaderIsKnownForALongTime) {
    WatchScene scene;
    scene.ask(watch(1, "k"));
    scene.begin(1, 4);
    scene.drain();
    scene.leader(2, 0);
    scene.pass(19s);
    scene.leader(2, 3);
    scene.pass(19s);
    scene.leader(3, 0);
    scene.pass(19s);
    EXPECT_EQ(scene.gateway.watches().size(), 1U) << "elections end nothing";
    scene.leader(4, 0);
    scene.pass(2s);
    const std::vector<Json> replies = scene.drain();
    ASSERT_EQ(replies.size(), 1U);
    expect_failure(replies[0], "BUSY", "no");
    EXPECT_NE(replies[0]["message"].get<std::string>().find("leader"), std::string::npos);
    EXPECT_EQ(replies[0]["revision"], 4);
}

TEST(GatewayWatches, ARevisionThatIsAheadOfTheClusterIsRefused) {
    WatchScene scene;
    scene.leader(1, 2);
    scene.ask(watch(1, "k", {{"from", 90}}));
    EXPECT_FALSE(scene.sent<Watch>().checked);
    scene.state(WatchEnded{WatchNumber(1), LogIndex(41), WatchEnd::ahead, {}});
    EXPECT_TRUE(scene.take_replies().empty()) << "this node may lag behind";
    scene.deliver(ReadIndexReply{scene.sent<ReadIndex>().read, LogIndex(50), Term(1), 1},
                  {NodeId(2), ActorName::replicator});
    const Json refused = scene.reply();
    expect_failure(refused, "BAD_REVISION", "no");
    EXPECT_EQ(refused["revision"], 50);
    EXPECT_EQ(scene.gateway.watches().size(), 0U);
}

TEST(GatewayWatches, ANodeThatLagsWaitsForTheRevision) {
    WatchScene scene;
    scene.leader(1, 2);
    scene.ask(watch(1, "k", {{"from", 90}}));
    scene.sent<Watch>();
    scene.state(WatchEnded{WatchNumber(1), LogIndex(41), WatchEnd::ahead, {}});
    scene.deliver(ReadIndexReply{scene.sent<ReadIndex>().read, LogIndex(89), Term(1), 1},
                  {NodeId(2), ActorName::replicator});
    const Watch again = scene.sent<Watch>();
    EXPECT_EQ(again.from, LogIndex(90));
    EXPECT_TRUE(again.checked);
    EXPECT_EQ(again.at, LogIndex(89)) << "before that it may know an older incarnation only";
    scene.state(Watching{WatchNumber(1), LogIndex(89), 77});
    EXPECT_EQ(scene.drain().at(0)["watching"], true);
}

TEST(GatewayWatches, RevisionsOfAnotherIncarnationAreRefused) {
    WatchScene scene;
    scene.leader(1, 2);
    scene.ask(watch(1, "k", {{"from", 40}, {"incarnation", 5}}));
    EXPECT_EQ(scene.sent<Watch>().incarnation, 5U);
    const WatchEnded other{WatchNumber(1),
                           LogIndex(61),
                           WatchEnd::other,
                           {9, LogIndex(55), Incarnation::Cause::restored}};
    scene.state(other);
    EXPECT_TRUE(scene.take_replies().empty()) << "this node may not have applied it yet";
    scene.deliver(ReadIndexReply{scene.sent<ReadIndex>().read, LogIndex(60), Term(1), 1},
                  {NodeId(2), ActorName::replicator});
    EXPECT_EQ(scene.sent<Watch>().at, LogIndex(60));
    scene.state(other);
    const Json refused = scene.reply();
    expect_failure(refused, "BAD_REVISION", "no");
    EXPECT_EQ(refused["revision"], 60);
    EXPECT_EQ(refused["incarnation"], 9);
    EXPECT_NE(refused["message"].get<std::string>().find("restored"), std::string::npos);
}

TEST(GatewayWatches, EndWithAReasonWhenTheHistoryBreaksOff) {
    WatchScene scene;
    scene.ask(watch(1, "k"));
    scene.begin(1, 4);
    scene.drain();
    scene.state(WatchEnded{WatchNumber(1),
                           LogIndex(101),
                           WatchEnd::compacted,
                           {9, LogIndex(100), Incarnation::Cause::recovered}});
    const std::vector<Json> replies = scene.drain();
    ASSERT_EQ(replies.size(), 1U);
    EXPECT_EQ(replies[0]["error"], "COMPACTED");
    EXPECT_EQ(replies[0]["first"], 101);
    EXPECT_NE(replies[0]["message"].get<std::string>().find("recovered"), std::string::npos);
}

// ---- limits

TEST(GatewayWatches, TheirBytesAreLimited) {
    GatewayOptions options;
    options.watch_bytes_max = 3'000;
    WatchScene scene(options);
    scene.ask(watch(std::string(5'000, 'i'), "k"));
    const Json large = scene.reply();
    expect_failure(large, "TOO_LARGE", "no");
    EXPECT_NE(large["message"].get<std::string>().find("'id'"), std::string::npos);
    scene.ask(watch(std::string(1'000, 'i'), "k"));
    EXPECT_TRUE(scene.take_replies().empty());
    scene.ask(watch(std::string(2'000, 'i'), "k"));
    expect_failure(scene.reply(), "BUSY", "no");
    scene.ask(watch(1, std::string(2'000, 'k')));
    expect_failure(scene.reply(), "BUSY", "no");
    scene.ask({{"op", "CANCEL"}, {"id", std::string(1'000, 'i')}});
    scene.drain();
    scene.ask(watch(std::string(2'000, 'i'), "k"));
    EXPECT_TRUE(scene.take_replies().empty());
}

std::string behind_proxy(std::string_view client) {
    return pack_route(std::vector<std::string_view>{"proxy", client, ""});
}

TEST(GatewayWatches, AConnectionHasALimitWhateverRoutesItUses) {
    GatewayOptions options;
    options.watches_per_client_max = 2;
    WatchScene scene(options);
    scene.ask_all({watch(1, "k")}, behind_proxy("a"));
    scene.ask_all({watch(1, "k")}, behind_proxy("b"));
    EXPECT_TRUE(scene.take_replies().empty());
    scene.ask_all({watch(1, "k")}, behind_proxy("c"));
    expect_failure(scene.reply(), "BUSY", "no");
    scene.ask(watch(1, "k"));
    EXPECT_TRUE(scene.take_replies().empty()) << "it is another connection";
}

TEST(GatewayWatches, AClientThatPromisedSignsOfLifeAndIsSilentIsGone) {
    WatchScene scene;
    const std::string dead = behind_proxy("dead"), alive = behind_proxy("alive");
    scene.ask_all({watch(1, "k", {{"keepalive_ms", 2'000}})}, dead);
    scene.ask_all({watch(1, "k", {{"keepalive_ms", 2'000}})}, alive);
    scene.begin(1, 4);
    scene.drain(dead);
    scene.begin(2, 4);
    scene.drain(alive);
    for (int i = 0; i < 3; ++i) {
        scene.pass(1s);
        scene.ask_all({{{"op", "KEEPALIVE"}}}, alive);
        EXPECT_EQ(scene.reply()["watches"], 1);
    }
    EXPECT_EQ(scene.gateway.watches().size(), 1U);
    const std::vector<Json> replies = scene.drain(dead);
    ASSERT_EQ(replies.size(), 1U);
    expect_failure(replies[0], "BUSY", "no");
    EXPECT_NE(replies[0]["message"].get<std::string>().find("keepalive_ms"), std::string::npos);
}

TEST(GatewayWatches, ASilentClientBehindAProxyIsGivenUpAfterAWhile) {
    WatchScene scene;
    const std::string silent = behind_proxy("silent");
    scene.ask_all({watch(1, "k")}, silent);
    scene.ask(watch(1, "k"));
    scene.begin(1, 4);
    scene.begin(2, 4);
    scene.drain(silent);
    scene.pass(9min);
    EXPECT_EQ(scene.gateway.watches().size(), 2U);
    scene.pass(3min);
    EXPECT_EQ(scene.gateway.watches().size(), 1U)
        << "without a proxy a lost client is noticed anyway";
}

TEST(GatewayWatches, AtTheLimitTheLongestSilentClientBehindAProxyLosesItsWatch) {
    GatewayOptions options;
    options.watches_max = 2;
    WatchScene scene(options);
    const std::string first = behind_proxy("first"), second = behind_proxy("second");
    scene.ask_all({watch(1, "k")}, first);
    scene.begin(1, 4);
    scene.drain(first);
    scene.pass(5s);
    scene.ask_all({watch(1, "k")}, second);
    scene.begin(2, 4);
    scene.drain(second);
    scene.ask(watch(1, "k"));
    expect_failure(scene.reply(), "BUSY", "no");
    scene.pass(31s);
    scene.ask(watch(2, "k"));
    EXPECT_TRUE(scene.take_replies().empty());
    const std::vector<Json> replies = scene.drain(first);
    EXPECT_EQ(replies.back()["error"], "BUSY");
    EXPECT_EQ(scene.gateway.watches().size(), 2U);
}

void tell_large(WatchScene& scene, std::uint64_t watch, std::uint64_t revision) {
    scene.state(WatchEvents{{event(revision, std::string(2'000, 'v'))},
                            {{WatchNumber(watch), {0}, LogIndex(revision), false}}});
}

TEST(GatewayWatches, TheBytesThatWaitForAClientAreLimited) {
    GatewayOptions options;
    options.streams.client_bytes_max = 3'000;
    WatchScene scene(options);
    scene.ask(watch(1, "k"));
    scene.begin(1, 4);
    scene.context.take<Watch>();
    EXPECT_EQ(scene.streamed().size(), 1U);
    scene.taken(0);
    tell_large(scene, 1, 5);
    tell_large(scene, 1, 6);
    EXPECT_EQ(scene.count<Unwatch>(), 0U);
    tell_large(scene, 1, 7);
    EXPECT_EQ(scene.sent<Unwatch>().watch, WatchNumber(1)) << "it is left behind";
    scene.pass(25ms);
    EXPECT_EQ(scene.drain().size(), 3U);
    EXPECT_EQ(scene.sent<Watch>().from, LogIndex(7)) << "and continues where it was left";
}

// A client for which nothing waits is always told the next change.
TEST(GatewayWatches, TheBytesThatWaitForAllClientsAreLimited) {
    GatewayOptions options;
    options.streams.bytes_max = 1'000;
    WatchScene scene(options);
    for (const std::uint64_t n : {1, 2}) {
        scene.ask_all({watch(1, "k")}, "client " + std::to_string(n));
        scene.begin(n, 4);
        EXPECT_EQ(scene.drain("client " + std::to_string(n)).size(), 1U);
    }
    tell_large(scene, 1, 5);
    EXPECT_EQ(scene.streamed("client 1").size(), 1U);
    scene.taken(0);
    scene.tell(2, {5});
    EXPECT_EQ(scene.count<Unwatch>(), 0U);
    scene.tell(2, {6});
    EXPECT_EQ(scene.sent<Unwatch>().watch, WatchNumber(2));
}

TEST(GatewayWatches, DoNotBeginWhileTheClientsQueueIsFull) {
    GatewayOptions options;
    options.streams.client_messages_max = 2;
    WatchScene scene(options);
    scene.ask(watch(1, "k"));
    scene.begin(1, 4);
    scene.streamed();
    scene.taken(0);
    scene.tell(1, {5});
    scene.ask(watch(2, "k"));
    expect_failure(scene.reply(), "BUSY", "no");
}

}  // namespace gateway_watch_ends_test
}  // namespace raftbus::testing
