// SPDX-License-Identifier: MPL-2.0
// WATCH and CANCEL at the gateway: what clients are told, and how fast.
#include "tests/testing/watch_scene.hpp"

namespace raftbus::testing {
namespace gateway_watches_test {

TEST(GatewayWatches, TheFirstAnswerAndThenAStreamUnderItsId) {
    WatchScene scene;
    scene.ask(watch("mine", "k", {{"from", 5}}));
    const auto asked = scene.sent<Watch>();
    EXPECT_EQ(asked.key.view(), "k");
    EXPECT_FALSE(asked.prefix);
    EXPECT_EQ(asked.from, LogIndex(5));
    scene.begin(1, 4);
    scene.tell(1, {5, 7, 7});
    const std::vector<Json> replies = scene.drain();
    ASSERT_EQ(replies.size(), 4U);
    for (const Json& reply : replies) {
        EXPECT_EQ(reply["id"], "mine");
        EXPECT_EQ(reply["ok"], true);
    }
    EXPECT_EQ(replies[0]["watching"], true);
    EXPECT_EQ(replies[0]["revision"], 4);
    EXPECT_EQ(replies[1]["event"], "set");
    EXPECT_EQ(replies[1]["revision"], 5);
    EXPECT_FALSE(replies[1].contains("more"));
    EXPECT_EQ(replies[2]["more"], true);  // another change of revision 7 follows
    EXPECT_FALSE(replies[3].contains("more"));
    EXPECT_TRUE(scene.take_replies().empty());
    EXPECT_EQ(scene.gateway.in_flight().size(), 0U);
}

TEST(GatewayWatches, TheReplyToCancelIsTheLastMessage) {
    WatchScene scene;
    scene.ask(watch(1, "k"));
    scene.begin(1, 4);
    scene.tell(1, {5});
    scene.ask({{"op", "CANCEL"}, {"id", 1}});
    EXPECT_EQ(scene.sent<Unwatch>().watch, WatchNumber(1));
    scene.tell(1, {6});
    const std::vector<Json> replies = scene.drain();
    ASSERT_EQ(replies.size(), 3U);
    EXPECT_EQ(replies[2], (Json{{"ok", true}, {"id", 1}, {"cancelled", true}}));
    scene.ask({{"op", "CANCEL"}, {"id", 1}});
    expect_failure(scene.reply(), "BAD_REQUEST", "no");
    EXPECT_EQ(scene.gateway.watches().size(), 0U);
}

TEST(GatewayWatches, AnIdIsUsedOnceOnAConnectionAndMayBeUsedOnAnother) {
    WatchScene scene;
    scene.ask(watch(1, "k"));
    scene.begin(1, 4);
    scene.ask(watch(1, "other"));
    expect_failure(scene.reply(), "BAD_REQUEST", "no");
    scene.ask_all({watch(1, "k")}, "another client");
    EXPECT_TRUE(scene.take_replies().empty());
    EXPECT_EQ(scene.gateway.watches().size(), 2U);
}

TEST(GatewayWatches, EndWhenTheStateIsFoundToDiffer) {
    WatchScene scene;
    scene.ask(watch(1, "k"));
    scene.begin(1, 4);
    scene.drain();
    scene.state(StateJudged{Divergence{LogIndex(3), 1, 2, true}});
    EXPECT_EQ(scene.sent<Unwatch>().watch, WatchNumber(1));
    const std::vector<Json> replies = scene.drain();
    ASSERT_EQ(replies.size(), 1U);
    expect_failure(replies[0], "BUSY", "no");
    EXPECT_EQ(scene.gateway.watches().size(), 0U);
}

TEST(GatewayWatches, ThereAreLimits) {
    GatewayOptions options;
    options.watches_max = 3;
    options.watches_per_client_max = 2;
    WatchScene scene(options);
    scene.ask_all({watch(1, "k"), watch(2, "k"), watch(3, "k")});
    expect_failure(scene.reply(), "BUSY", "no");
    scene.ask_all({watch(1, "k"), watch(2, "k")}, "another");
    expect_failure(scene.reply(), "BUSY", "no");
}

TEST(GatewayWatches, CompactedNamesTheFirstRevisionThatIsLeft) {
    WatchScene scene;
    scene.ask(watch(1, "k", {{"from", 2}}));
    scene.state(WatchEnded{WatchNumber(1), LogIndex(9)});
    const Json refused = scene.reply();
    expect_failure(refused, "COMPACTED", "no");
    EXPECT_EQ(refused["first"], 9);
    scene.ask(watch(1, "k"));
    scene.begin(2, 9);
    scene.state(WatchEnded{WatchNumber(2), LogIndex(20)});
    const std::vector<Json> replies = scene.drain();
    ASSERT_EQ(replies.size(), 2U);
    EXPECT_EQ(replies[1]["error"], "COMPACTED");
    EXPECT_EQ(replies[1]["first"], 20);
    EXPECT_EQ(scene.gateway.watches().size(), 0U);
}

TEST(GatewayWatches, TheTimeoutBoundsTheFirstAnswerAlone) {
    WatchScene scene;
    scene.ask_all({watch(1, "k", {{"timeout_ms", 50}}), watch(2, "k", {{"timeout_ms", 50}})});
    scene.begin(2, 4);
    scene.pass(60ms);
    expect_failure(scene.reply(), "TIMEOUT", "unknown");
    EXPECT_EQ(scene.sent<Unwatch>().watch, WatchNumber(1));
    EXPECT_EQ(scene.gateway.watches().size(), 1U);
}

TEST(GatewayWatches, NothingOvertakesAMessageThatCouldNotBeSent) {
    WatchScene scene;
    scene.ask(watch(1, "k"));
    scene.begin(1, 4);
    EXPECT_EQ(scene.streamed().size(), 1U);
    scene.taken(0);  // the client reads nothing
    scene.tell(1, {5});
    EXPECT_TRUE(scene.streamed().empty());
    scene.pass(25ms);
    EXPECT_EQ(scene.streamed().size(), 2U);
    scene.taken(1);
    scene.tell(1, {6});
    scene.pass(25ms);
    const std::vector<Json> rest = scene.drain();
    ASSERT_EQ(rest.size(), 2U);
    EXPECT_EQ(rest[0]["revision"], 5);
    EXPECT_EQ(rest[1]["revision"], 6);
}

TEST(GatewayWatches, ASlowClientHoldsUpNobody) {
    WatchScene scene;
    scene.ask_all({watch(1, "k")}, "slow");
    scene.ask_all({watch(1, "k")}, "quick");
    scene.state(Watching{WatchNumber(1), LogIndex(4)});
    EXPECT_EQ(scene.streamed("slow").size(), 1U);
    scene.taken(0);
    scene.state(Watching{WatchNumber(2), LogIndex(4)});
    scene.tell(2, {5});
    EXPECT_EQ(scene.drain("quick").size(), 2U);
}

TEST(GatewayWatches, ASlowClientIsToldTheRestLaterFromThePast) {
    GatewayOptions options;
    options.streams.client_messages_max = 2;
    WatchScene scene(options);
    scene.ask(watch(1, "k"));
    scene.begin(1, 4);
    scene.context.take<Watch>();
    EXPECT_EQ(scene.streamed().size(), 1U);
    scene.taken(0);
    scene.tell(1, {5});
    scene.applied(6, 1);
    scene.tell(1, {7});  // more than the queue may hold
    EXPECT_EQ(scene.sent<Unwatch>().watch, WatchNumber(1));
    scene.tell(1, {8});
    scene.pass(25ms);
    std::vector<Json> replies = scene.drain();
    ASSERT_EQ(replies.size(), 2U);
    EXPECT_EQ(replies[1]["revision"], 5);
    // The queue is empty: the watch continues after the last change that was told.
    const auto again = scene.sent<Watch>();
    EXPECT_EQ(again.watch, WatchNumber(2));
    EXPECT_EQ(again.from, LogIndex(7));
    scene.state(Watching{WatchNumber(2), LogIndex(6)});
    scene.tell(2, {7, 8});
    replies = scene.drain();
    ASSERT_EQ(replies.size(), 2U);
    EXPECT_EQ(replies[0]["revision"], 7);
    scene.ask({{"op", "CANCEL"}, {"id", 1}});
    EXPECT_EQ(scene.drain().at(0)["cancelled"], true);
}

TEST(GatewayWatches, ThePastIsReadOnOnceTheLastPieceWasSent) {
    WatchScene scene;
    scene.ask(watch(1, "k", {{"from", 5}}));
    scene.state(Watching{WatchNumber(1), LogIndex(4)});
    scene.tell(1, {5, 6}, true);
    EXPECT_EQ(scene.count<WatchCredit>(), 0U);
    EXPECT_EQ(scene.drain().size(), 3U);
    EXPECT_EQ(scene.sent<WatchCredit>().watch, WatchNumber(1));
}

TEST(GatewayWatches, AClientThatReadsNothingLosesItsWatch) {
    WatchScene scene;
    scene.ask(watch(1, "k"));
    scene.begin(1, 4);
    scene.applied(5, 1);
    for (Duration passed{}; passed < 11s; passed += 20ms) {
        if (!scene.streamed().empty()) scene.taken(0);
        scene.pass(20ms);
    }
    EXPECT_EQ(scene.gateway.watches().size(), 0U);
    EXPECT_EQ(scene.sent<Unwatch>().watch, WatchNumber(1));
    const std::vector<Json> replies = scene.drain();
    ASSERT_EQ(replies.size(), 2U);
    expect_failure(replies[1], "BUSY", "no");
    EXPECT_EQ(replies[1]["revision"], 5);
    EXPECT_NE(replies[1]["message"].get<std::string>().find("revision 6"), std::string::npos);
}

TEST(GatewayWatches, AClientThatIsGoneIsForgotten) {
    WatchScene scene;
    scene.ask_all({watch(1, "k"), watch(2, "k")});
    scene.begin(1, 4);
    EXPECT_EQ(scene.streamed().size(), 1U);
    scene.taken(0, true);
    EXPECT_EQ(scene.gateway.watches().size(), 0U);
    EXPECT_EQ(scene.count<Unwatch>(), 2U);
    EXPECT_EQ(scene.gateway.in_flight().size(), 0U);
}

TEST(GatewayWatches, ProgressNamesTheRevisionUpToWhichAllIsTold) {
    WatchScene scene;
    scene.ask(watch(1, "k", {{"progress_ms", 100}}));
    scene.begin(1, 4);
    scene.drain();
    scene.applied(9, 1);
    scene.leader_age = 37ms;
    scene.pass(110ms);
    std::vector<Json> replies = scene.drain();
    ASSERT_EQ(replies.size(), 1U);
    EXPECT_EQ(replies[0], (Json{{"ok", true},
                                {"id", 1},
                                {"progress", true},
                                {"revision", 9},
                                {"seq", 1},
                                {"leader_age_ms", 37}}));
    scene.leader_age.reset();
    scene.pass(90ms);
    scene.tell(1, {10});
    scene.applied(12, 1);
    scene.drain();
    scene.pass(90ms);
    EXPECT_TRUE(scene.drain().empty());
    scene.pass(20ms);
    EXPECT_EQ(scene.drain().at(0)["revision"], 12);
}

// A watch that still reads the past was not told everything that is applied.
TEST(GatewayWatches, ProgressInThePastNamesNoMoreThanWasTold) {
    WatchScene scene;
    scene.ask(watch(1, "k", {{"progress_ms", 100}, {"from", 2}}));
    scene.state(Watching{WatchNumber(1), LogIndex(1)});
    scene.tell(1, {2, 3}, true);
    scene.applied(9, 1);
    scene.drain();
    scene.pass(110ms);
    EXPECT_EQ(scene.drain().at(0)["revision"], 3);
}

TEST(GatewayWatches, ProgressIsToldToAllClientsWhereWatchesAreScarce) {
    GatewayOptions options;
    options.watches_max = 2;
    WatchScene scene(options);
    scene.ask(watch(1, "k"));
    scene.begin(1, 4);
    scene.drain();
    scene.pass(61s);
    EXPECT_TRUE(scene.drain().empty());
    scene.ask(watch(2, "k"));
    scene.begin(2, 4);
    scene.drain();
    scene.pass(121s);
    EXPECT_FALSE(scene.drain().empty());
}

TEST(GatewayWatches, AnOrderlyStopEndsThem) {
    WatchScene scene;
    scene.ask_all({watch(1, "k"), watch(2, "k")});
    scene.begin(1, 4);
    scene.drain();
    scene.applied(7, 1);
    scene.deliver(Stop{});
    expect_failure(scene.reply(), "BUSY", "no");  // the watch that had not begun
    const std::vector<Json> replies = scene.streamed();
    ASSERT_EQ(replies.size(), 1U);
    expect_failure(replies[0], "BUSY", "no");
    EXPECT_EQ(replies[0]["revision"], 7);
    EXPECT_EQ(scene.count<Stopped>(), 0U);
    scene.taken();
    EXPECT_EQ(scene.count<Stopped>(), 1U);
}

TEST(GatewayWatches, AStopDoesNotWaitForClientsThatDoNotRead) {
    WatchScene scene;
    scene.ask(watch(1, "k"));
    scene.begin(1, 4);
    scene.streamed();
    scene.taken(0);
    scene.deliver(Stop{});
    scene.pass(600ms);
    EXPECT_EQ(scene.count<Stopped>(), 1U);
}

// ---- turns

// Changes 5 to `last`, for each of the watches.
WatchEvents changes_for(const std::vector<std::uint64_t>& watches, std::uint32_t last) {
    WatchEvents events;
    WatchShare share{{}, {}, LogIndex(last), false};
    for (std::uint32_t revision = 5; revision <= last; ++revision) {
        share.events.push_back(revision - 5);
        events.events.push_back(event(revision, "v"));
    }
    for (const std::uint64_t watch : watches) {
        share.watch = WatchNumber(watch);
        events.shares.push_back(share);
    }
    return events;
}

TEST(GatewayWatches, ManyChangesForManyClientsAreToldInSeveralTurns) {
    WatchScene scene;
    for (const std::uint64_t n : {1, 2}) {
        scene.ask_all({watch(1, "k")}, "client " + std::to_string(n));
        scene.begin(n, 4);
        EXPECT_EQ(scene.streamed("client " + std::to_string(n)).size(), 1U);
        scene.taken();
    }
    scene.state(changes_for({1, 2}, 9'000));
    scene.applied(9'000, 1);
    EXPECT_EQ(scene.streamed("client 2").size(), 0U);
    scene.pass(Duration(1));
    EXPECT_EQ(scene.streamed("client 2").size(), 256U);
}

TEST(GatewayWatches, BeyondALimitOfWaitingEventsTheyReturnToThePast) {
    WatchScene scene;
    for (const std::uint64_t n : {1, 2}) {
        scene.ask_all({watch(1, "k")}, "client " + std::to_string(n));
        scene.begin(n, 4);
    }
    const auto give = [&] {
        scene.hand(changes_for({1, 2}, 9'000), GatewayScene::neighbour(ActorName::state_machine));
    };
    for (int i = 0; i < 4; ++i) give();  // 18,000 events each
    EXPECT_EQ(scene.count<Unwatch>(), 0U);
    for (int i = 0; i < 5; ++i) give();
    EXPECT_EQ(scene.count<Unwatch>(), 2U) << "once for each watch: then nothing is told to it";
}

TEST(GatewayWatches, TheWatchesOfOneEventShareOneCopyOfIt) {
    WatchScene scene;
    scene.ask_all({watch(1, "k"), watch(2, "k")});
    for (const std::uint64_t number : {1, 2}) {
        scene.begin(number, 4);
        scene.streamed();
        scene.taken();
    }
    const WatchEvent change = event(5, "shared");
    scene.state(WatchEvents{
        {change}, {{WatchNumber(1), {0}, LogIndex(5)}, {WatchNumber(2), {0}, LogIndex(5)}}});
    const std::vector<Json> told = scene.streamed();
    ASSERT_EQ(told.size(), 2U);
    EXPECT_EQ(told[1]["id"], 2);
    EXPECT_EQ(told[1]["revision"], 5);
    const std::vector<StreamFrame>& frames = scene.last_burst.frames;
    EXPECT_EQ(frames[0].shared.pairs, change.pairs);
    EXPECT_EQ(frames[0].shared.pairs.data(), frames[1].shared.pairs.data());
    EXPECT_NE(frames[0].shared.pairs.data(), change.pairs.data()) << "it would pin other events";
}

TEST(GatewayWatches, AllClientsHaveTheirTurnAtTheBus) {
    WatchScene scene;
    std::vector<std::uint64_t> all;
    for (std::uint64_t n = 1; n <= 20; ++n) {
        const std::string client = "client " + std::to_string(n);
        scene.ask_all({watch(1, "k")}, client);
        scene.begin(n, 4);
        EXPECT_EQ(scene.streamed(client).size(), 1U);
        scene.taken();
        all.push_back(n);
    }
    scene.state(changes_for(all, 404));
    auto bursts = scene.context.take<StreamReplies>();
    ASSERT_EQ(bursts.size(), 1U);
    EXPECT_EQ(bursts[0].frames.size(), 4'096U);
    scene.deliver(StreamsTaken{bursts[0].burst, {}});
    bursts = scene.context.take<StreamReplies>();
    ASSERT_EQ(bursts.size(), 1U);
    EXPECT_EQ(bursts[0].frames.front().route.view(), "client 17");
}

}  // namespace gateway_watches_test
}  // namespace raftbus::testing
