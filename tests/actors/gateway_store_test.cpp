// SPDX-License-Identifier: MPL-2.0
// Renewals of leases and the cluster's settings in a gateway. The test plays all other actors.
#include <gtest/gtest.h>

#include "storage/commands/actions.hpp"
#include "storage/commands/command.hpp"
#include "tests/testing/gateway_scene.hpp"

namespace raftbus {
namespace gateway_store_test {

using namespace testing;

class GatewayStore : public ::testing::Test {
protected:
    using Numbers = std::vector<std::uint64_t>;

    GatewayStore() { node.leader(7, 2); }

    static Json renew(int id, std::uint64_t lease) {
        return {{"op", "RENEW"}, {"id", id}, {"lease", lease}};
    }
    // The leases of the only proposal since the last call.
    Numbers proposed() {
        propose = node.sent<Propose>();
        EXPECT_EQ(propose.count, 1U);
        const Command command = CommandReader(propose.body.view()).next().value();
        EXPECT_EQ(command.kind, CommandKind::renew);
        return std::get<commands::RenewLeases>(commands::decode(command).value()).ids;
    }
    void renewed(Numbers ttl_ms) {
        node.applied(++applied, 7, {{propose.proposal, {Renewed{std::move(ttl_ms)}}}});
    }

    GatewayScene node;
    Propose propose;
    std::uint64_t applied = 10;
};

TEST_F(GatewayStore, RenewalsShareAnEntryAndEachIsToldOfItsLeases) {
    node.ask_all({renew(1, 11), {{"op", "RENEW"}, {"id", 2}, {"leases", {12, 13}}}, renew(3, 14)});
    EXPECT_EQ(proposed(), (Numbers{11, 12, 13, 14}));
    renewed({1'000, 0, 3'000, 0});
    const auto replies = node.take_replies();
    ASSERT_EQ(replies.size(), 3U);
    EXPECT_EQ(replies[0].second.at("ttl_ms"), 1'000);
    EXPECT_EQ(replies[1].second.at("leases"),
              (Json{{{"lease", 12}, {"ttl_ms", 0}}, {{"lease", 13}, {"ttl_ms", 3'000}}}));
    expect_failure(replies[2].second, "LEASE_EXPIRED", "no");
}

// No time passes in this test, so no timer fires.
TEST_F(GatewayStore, ALoneRenewalWaitsForNoTimer) {
    for (std::uint64_t lease = 11; lease <= 13; ++lease) {
        node.ask(renew(1, lease));
        EXPECT_EQ(proposed(), Numbers{lease});
        renewed({1'000});
        EXPECT_EQ(node.reply().at("ttl_ms"), 1'000);
        EXPECT_FALSE(node.context.timers.contains(gateway_timer::kRenewals));
    }
}

TEST_F(GatewayStore, RenewalsGatherUntilThePreviousEntryEnds) {
    node.ask(renew(1, 11));
    EXPECT_EQ(proposed(), Numbers{11});
    node.ask(renew(2, 12));
    node.ask(renew(3, 13));
    EXPECT_EQ(node.count<Propose>(), 0U);
    renewed({1'000});
    EXPECT_EQ(proposed(), (Numbers{12, 13}));
}

TEST_F(GatewayStore, ALostEntryDelaysRenewalsOnceAndForTenMilliseconds) {
    node.ask(renew(1, 11));
    EXPECT_EQ(proposed(), Numbers{11});
    node.ask(renew(2, 12));
    node.pass(9ms);
    node.ask(renew(3, 13));
    EXPECT_EQ(node.count<Propose>(), 0U);
    node.pass(1ms);
    EXPECT_EQ(proposed(), (Numbers{12, 13}));
    renewed({1'000, 1'000});
    node.ask(renew(4, 14));
    EXPECT_EQ(proposed(), Numbers{14});
}

// The slack of 800 ms is 100 ms. It counts from when the entry was sent, not from its outcome.
TEST_F(GatewayStore, ARenewalWithinHalfOfTheSlackOnlyReadsItsLease) {
    node.ask(renew(1, 11));
    proposed();
    node.pass(30ms);
    renewed({800});
    node.pass(19ms);
    node.ask(renew(2, 11));
    EXPECT_EQ(node.count<Propose>(), 0U);
    EXPECT_EQ(node.count<ReadIndex>(), 1U) << "it may have been revoked";
    node.pass(1ms);
    node.ask(renew(3, 11));
    EXPECT_EQ(proposed(), Numbers{11});
}

TEST_F(GatewayStore, ARefusedEntryFailsAllItsRenewalsAndCoversNone) {
    node.ask_all({renew(1, 11), renew(2, 12)});
    proposed();
    node.refuse(propose.proposal, Refusal::no_space);
    const auto replies = node.take_replies();
    ASSERT_EQ(replies.size(), 2U);
    for (const auto& reply : replies) expect_failure(reply.second, "NO_SPACE", "no");
    node.ask(renew(3, 11));
    EXPECT_EQ(proposed(), Numbers{11});
}

TEST_F(GatewayStore, ASettingTakesThePlaceOfAnOptionUntilItIsUnset) {
    const Json large = set(1, "k", std::string(2'000, 'v'));
    node.deliver(SettingsChanged{{{"value-bytes-max", 1'024, LogIndex(5)}}});
    node.ask(large);
    expect_failure(node.reply(), "TOO_LARGE", "no");
    node.deliver(SettingsChanged{});
    node.ask(large);
    EXPECT_EQ(node.count<Propose>(), 1U);
}

}  // namespace gateway_store_test
}  // namespace raftbus
