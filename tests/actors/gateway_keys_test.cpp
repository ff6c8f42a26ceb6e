// SPDX-License-Identifier: MPL-2.0
// A gateway with keys: what waits for a confirmation, and what a change of the keyring ends.
#include "tests/testing/gateway_scene.hpp"

namespace raftbus::testing::gateway_keys_test {

using auth::Action;

const std::string kAdmin(40, 'a'), kShop(40, 'b'), kStranger(40, 'c');
const Json kLocalGet{{"op", "GET"}, {"key", "shop/k"}, {"consistency", "local"}};
const Json kWatch{{"op", "WATCH"}, {"id", 1}, {"prefix", "shop/"}};

class GatewayWithKeys : public ::testing::Test, public GatewayScene {
protected:
    explicit GatewayWithKeys(std::uint32_t version = kVersions.newest)
        : GatewayScene({.keys = auth::Founding{kAdmin}, .requests_max = 12}, version) {
        leader(1, 2);
        change({Action::add, "shop", kShop, {auth::Role::app, {}, {"shop/"}}, 60'000});
        confirm();
    }

    void change(const auth::KeyChange& change) {
        ASSERT_TRUE(keyring.apply(change, {LogIndex(++index), context.wall_time(), {1}}).ok());
        deliver(KeyringChanged{LogIndex(index), SharedBytes::own(keyring.encode())});
    }
    // The leader answers all questions; this node lags by that many entries.
    void confirm(std::uint64_t lag = 0) {
        for (const ReadIndex& question : context.take<ReadIndex>())
            deliver(ReadIndexReply{question.read, LogIndex(index + lag)});
    }
    void ask_with(const std::string& key, const Json& request) {
        ClientFrame one = frame(request, key);
        one.public_key = SharedBytes::copy(key);
        deliver(ClientRequests{{one}});
    }

    auth::Keyring keyring = auth::provisional_keyring({kAdmin});
    std::uint64_t index = 10;
};

TEST_F(GatewayWithKeys, LocalReadsWaitOnceTheLastConfirmationIsASecondOld) {
    pass(999ms);
    ask_with(kShop, kLocalGet);
    EXPECT_EQ(count<ReadState>(), 1u);
    pass(1ms);
    ask_with(kShop, kLocalGet);
    pass(200ms);
    confirm(1);
    EXPECT_EQ(count<ReadState>(), 0u) << "the entry that it lacks may be a revocation";
    applied(index + 1, 1);
    EXPECT_EQ(count<ReadState>(), 1u);
}

TEST_F(GatewayWithKeys, AKeyThatThisNodeHasNotHeardOfYetIsNotRefused) {
    ask_with(kStranger, set(1, "k"));
    confirm(1);
    change({Action::add, "new", kStranger, {auth::Role::admin}});
    const Propose proposal = sent<Propose>();
    EXPECT_EQ(CommandReader(proposal.body.view()).next()->author.name, "new");
}

class OldGatewayWithKeys : public GatewayWithKeys {
protected:
    OldGatewayWithKeys() : GatewayWithKeys(kVersions.oldest - 1) {}
};

// When the wait ends, this node's keyring need not be the one at the write's place in the log.
TEST_F(OldGatewayWithKeys, TheStateMachineJudgesAWriteThatHasWaited) {
    ask_with(kShop, set(1, "shop/k"));
    EXPECT_EQ(count<Propose>(), 0u);
    change({Action::grant, "shop", "", {auth::Role::app, {}, {"other/"}}});
    speaks(kVersions.oldest);
    EXPECT_EQ(count<Propose>(), 1u);
}

TEST_F(GatewayWithKeys, AChangeOfMembersNeedsAConfirmationThatBeganAfterIt) {
    pass(200ms);
    ask_with(kAdmin, {{"op", "REMOVE"}, {"node", 3}});
    confirm();
    EXPECT_EQ(count<ChangeMembers>(), 0u);
    confirm();
    EXPECT_EQ(sent<ChangeMembers>().by, "admin");
}

TEST_F(GatewayWithKeys, ARotationLeavesReadsAloneAndARevocationEndsThem) {
    ask_with(kShop, kLocalGet);
    change({.action = Action::rotate, .name = "shop", .key = kStranger, .grace_ms = 1'000});
    EXPECT_TRUE(take_replies().empty());
    change({Action::revoke, "shop"});
    expect_failure(reply(), "UNAUTHORIZED", "no");
}

TEST_F(GatewayWithKeys, AWatchEndsWithTheGraceTimeOfItsKey) {
    ask_with(kShop, kWatch);
    change({.action = Action::rotate, .name = "shop", .key = kStranger, .grace_ms = 500});
    pass(400ms);
    EXPECT_EQ(gateway.watches().size(), 1u);
    pass(200ms);
    expect_failure(reply(), "UNAUTHORIZED", "no");
}

TEST_F(GatewayWithKeys, AGreedyNameLeavesRoomForTheNext) {
    for (int i = 0; i < 12; ++i) ask_with(kShop, set(i, "shop/k"));
    EXPECT_EQ(gateway.in_flight().size(), 6u);
    for (int i = 0; i < 12; ++i) ask_with(kAdmin, set(i, "k"));
    EXPECT_EQ(gateway.in_flight().size(), 9u);
}

TEST_F(GatewayWithKeys, ARateAllowsOneSecondInAdvance) {
    change({Action::grant, "shop", {}, {.read = {""}, .rate = 2}});
    for (int i = 0; i < 3; ++i) ask_with(kShop, kLocalGet);
    expect_failure(reply(), "BUSY", "no");
    pass(500ms);
    ask_with(kShop, kLocalGet);
    EXPECT_EQ(count<ReadState>(), 3u);
}

TEST_F(GatewayWithKeys, OnlyNewerKeysOfNodesReachTheBus) {
    context.take<KeysInForce>();
    for (const std::uint64_t serial : {3, 2}) deliver(NodeKeys{serial, {{NodeId(2), {kStranger}}}});
    EXPECT_EQ(sent<KeysInForce>().nodes.serial, 3u);
    deliver(PeerUp{NodeId(3)});
    EXPECT_EQ(sent<NodeKeys>().serial, 3u);
}

}  // namespace raftbus::testing::gateway_keys_test
