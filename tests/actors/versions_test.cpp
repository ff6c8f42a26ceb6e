// SPDX-License-Identifier: MPL-2.0
// Which version the cluster speaks: the leader raises it once all members know a newer one, by an
// entry in the log. From then on requests that need it are accepted.

#include <gtest/gtest.h>

#include "actors/gateway/version_gate.hpp"
#include "actors/replicator/replicator.hpp"
#include "messages/text.hpp"
#include "storage/commands/command_body.hpp"
#include "tests/testing/fake_context.hpp"
#include "tests/testing/gateway_scene.hpp"
#include "tests/testing/old_versions.hpp"

namespace raftbus::testing {
namespace versions_test {

constexpr Address at(std::uint32_t node, ActorName actor) {
    return {NodeId(node), actor};
}

class Raising : public ::testing::Test {
protected:
    Raising() {
        options_.versions = {14, 16};
        options_.members = {{NodeId(1)}, {NodeId(2)}, {NodeId(3), false}};
    }
    void give(const AnyMessage& message, Address from) {
        Envelope envelope;
        envelope.from = from;
        envelope.to = context_.self();
        ASSERT_TRUE(replicator_->receive(envelope, message));
        replicator_->on_drained();
    }
    void lead() {
        replicator_.emplace(context_, options_, kCommandPolicy, RecoveredLog{}, LogIndex(),
                            WallTime());
        replicator_->start();
        give(Fence{Term(1)}, at(1, ActorName::election));
        give(TermSaved{Term(1)}, at(1, ActorName::election));
        give(Lead{Term(1)}, at(1, ActorName::election));
    }
    // Everything that was appended is durable on nodes 1 and 2.
    void commit() {
        for (const Append& append : context_.take<Append>())
            give(Appended{append.request}, at(1, ActorName::storage));
        give(AppendEntriesReply{Term(1), Matched{replicator_->log().last().index}},
             at(2, ActorName::replicator));
    }
    void speaks(std::uint32_t node, std::uint32_t oldest, std::uint32_t newest) {
        give(PeerSpeaks{NodeId(node), oldest, newest}, at(1, ActorName::bus));
    }
    std::uint32_t in_force() const {
        return replicator_->log().configurations().in_force().configuration.version;
    }
    // What the gateway was told of it since the last call.
    std::vector<std::uint32_t> told() {
        std::vector<std::uint32_t> versions;
        for (const ClusterChanged& news : context_.take<ClusterChanged>())
            versions.push_back(news.version);
        return versions;
    }

    FakeContext context_{at(1, ActorName::replicator)};
    RaftOptions options_;
    std::optional<Replicator> replicator_;
};

TEST_F(Raising, TheFloorComesAtOnceAndMoreWhenAllMembersSupportIt) {
    lead();
    speaks(2, 14, 16);
    commit();
    EXPECT_EQ(in_force(), 14u) << "a learner has the log, too";
    EXPECT_EQ(told(), std::vector<std::uint32_t>()) << "not committed";
    commit();
    EXPECT_EQ(told(), std::vector<std::uint32_t>{14});
    speaks(3, 1, 14);
    EXPECT_EQ(in_force(), 14u);
    speaks(3, 14, 15);
    EXPECT_EQ(in_force(), 15u) << "what all of them know";
    commit();
    EXPECT_EQ(told(), std::vector<std::uint32_t>{15});
}

TEST_F(Raising, NothingIsRaisedBeforeTheTermHasCommitted) {
    lead();
    speaks(2, 14, 16);
    speaks(3, 14, 16);
    EXPECT_EQ(in_force(), 1u);
    commit();
    EXPECT_EQ(in_force(), 16u);
}

TEST_F(Raising, ItNeverFalls) {
    lead();
    speaks(2, 14, 16);
    speaks(3, 14, 16);
    commit();
    commit();
    speaks(3, 1, 14);
    commit();
    EXPECT_EQ(in_force(), 16u);
    EXPECT_EQ(
        decode_configuration(
            encode_configuration(replicator_->log().configurations().in_force().configuration))
            ->version,
        16u);
}

// ---- incarnations

ChangeMembers incarnate(std::uint64_t id, std::uint64_t above) {
    ChangeMembers ask{.change = ChangeNumber(5)};
    ask.wanted.kind = ChangeKind::incarnate;
    ask.wanted.incarnation = id;
    ask.wanted.above = LogIndex(above);
    return ask;
}

TEST_F(Raising, AnIncarnationIsDrawnWithTheFloor) {
    options_.versions = kVersions;
    lead();
    commit();
    const Incarnation drawn =
        replicator_->log().configurations().in_force().configuration.incarnation;
    EXPECT_NE(drawn.id, 0u);
    EXPECT_LT(drawn.id, kIndexEnd);
    EXPECT_EQ(drawn.cause, Incarnation::Cause::formed);
    EXPECT_EQ(drawn.since, LogIndex()) << "earlier revisions stay valid";
}

TEST_F(Raising, ARestoredOneBeginsAfterAGap) {
    lead();
    commit();
    commit();
    give(incarnate(99, 5'000), at(2, ActorName::gateway));
    const Configurations::Entry entry = replicator_->log().configurations().in_force();
    EXPECT_EQ(entry.configuration.incarnation,
              (Incarnation{99, LogIndex(5'001) + kIncarnationGap, Incarnation::Cause::restored}));
    EXPECT_EQ(entry.index, entry.configuration.incarnation.since);
    EXPECT_EQ(replicator_->log().last().index, entry.index);
    for (const AppendEntries& append : context_.take<AppendEntries>())
        for (const Batch& batch : append.batches) EXPECT_TRUE(intact(batch));
    commit();
    const auto changed = context_.take<MembersChanged>();
    ASSERT_EQ(changed.size(), 1u);
    EXPECT_EQ(changed[0].since, entry.index);
    // Repeated, since the answer may have been lost.
    give(incarnate(99, 5'000), at(2, ActorName::gateway));
    EXPECT_EQ(replicator_->log().last().index, entry.index);
    EXPECT_EQ(context_.take<MembersChanged>().size(), 1u);
}

TEST_F(Raising, TheGatewayIsToldThatThisNodeWasRemoved) {
    replicator_.emplace(context_, options_, kCommandPolicy, RecoveredLog{}, LogIndex(), WallTime());
    replicator_->start();
    EXPECT_TRUE(context_.take<ClusterChanged>().empty());
    give(RemovalTold{LogIndex(9), NodeId(2)}, at(1, ActorName::bus));
    const auto told = context_.take<ClusterChanged>();
    ASSERT_EQ(told.size(), 1u);
    EXPECT_TRUE(told[0].expelled);
}

TEST(VersionGateTest, NamesTheNodeThatHoldsTheClusterBack) {
    VersionGate gate(NodeId(1), {1, 2});
    EXPECT_FALSE(gate.refusal(1));
    EXPECT_NE(gate.refusal(2)->find("a member is disconnected"), std::string::npos);
    gate.peer_speaks(NodeId(2), {1, 2});
    gate.peer_speaks(NodeId(3), {1, 1});
    EXPECT_EQ(
        *gate.refusal(2),
        "the cluster version is 1, but this request needs version 2: node 3 knows 1; upgrade it");
    gate.cluster_speaks(2);
    gate.cluster_speaks(1);
    EXPECT_FALSE(gate.refusal(2));
    EXPECT_NE(gate.refusal(3)->find("node 1 knows 1..2"), std::string::npos);
}

TEST(GatewayVersions, WhatNeedsANewerVersionIsRefusedUntilTheClusterSpeaksIt) {
    GatewayOptions options;
    options.versions = {1, kVersions.newest + 1};
    GatewayScene scene(options);
    scene.leader(1, 2);
    scene.deliver(PeerSpeaks{NodeId(2), 1, 1});
    Json request = set(1, "k");
    request["needs_version"] = options.versions.newest;
    scene.ask(request);
    const Json refused = scene.reply();
    expect_failure(refused, "UNSUPPORTED", "no");
    EXPECT_NE(refused["message"].get<std::string>().find("node 2"), std::string::npos);
    scene.deliver(ClusterChanged{.version = options.versions.newest},
                  GatewayScene::neighbour(ActorName::replicator));
    scene.ask(request);
    EXPECT_EQ(scene.count<Propose>(), 1u);
}

TEST(GatewayVersions, BelowTheFloorOnlyWhatAppendsToTheLogWaits) {
    GatewayOptions options;
    GatewayScene scene(options, kKnowsLeases);
    scene.leader(1, 2);
    scene.ask({{"op", "SET"}, {"key", "k"}, {"value", "v"}, {"timeout_ms", 20'000}});
    scene.ask({{"op", "REMOVE"}, {"node", 3}, {"timeout_ms", 20'000}});
    scene.ask({{"op", "DELETE"}, {"key", "k"}, {"timeout_ms", 10'000}});
    scene.pass(10s);
    expect_failure(scene.reply(), "NO_LEADER", "no");
    EXPECT_EQ(scene.count<Propose>() + scene.count<ChangeMembers>(), 0u);

    scene.ask({{"op", "GET"}, {"key", "k"}, {"consistency", "local"}, {"needs_version", 11}});
    EXPECT_EQ(scene.count<ReadState>(), 1u);

    scene.speaks(kVersions.oldest);
    EXPECT_EQ(scene.sent<Propose>().count, 1u);
    EXPECT_EQ(scene.count<ChangeMembers>(), 1u);
}

}  // namespace versions_test
}  // namespace raftbus::testing
