// SPDX-License-Identifier: MPL-2.0
// The sampling and the tables behind the busiest prefixes and clients.
#include "bus/metrics/load_meter.hpp"

#include <gtest/gtest.h>

#include "actors/gateway/requests/load_sampler.hpp"
#include "messages/load_rows.hpp"
#include "messages/protocol/lock_keys.hpp"

namespace raftbus::testing {
namespace load_meter_test {

using namespace std::chrono_literals;

const Moment kStart = Moment() + 1h;

double requests_of(const LoadTable& table, const std::string& name) {
    const auto found = table.names().find(name);
    return found == table.names().end() ? 0 : found->second.requests;
}

TEST(LoadSampler, ChoosesEveryRequestOfALightLoad) {
    LoadSampler sampler;
    for (int i = 0; i < 1'000; ++i) ASSERT_EQ(sampler.weight_of(100, kStart + i * 20ms), 1);
}

TEST(LoadSampler, EstimatesAPeriodicLoadFromFewSamples) {
    LoadSampler sampler;
    constexpr int kRequests = 5'000'000;  // in 5 seconds
    double even = 0, odd = 0;
    int samples = 0;
    for (int i = 0; i < kRequests; ++i) {
        const double weight = sampler.weight_of(100, kStart + i * 1us);
        (i % 2 == 0 ? even : odd) += weight;
        samples += weight > 0 ? 1 : 0;
    }
    EXPECT_NEAR(even, kRequests / 2.0, kRequests / 10.0);
    EXPECT_NEAR(odd, kRequests / 2.0, kRequests / 10.0);
    EXPECT_LT(samples, 1'000);
}

TEST(LoadSampler, FindsRareLargeRequestsInAHeavyLoad) {
    LoadSampler sampler;
    double large = 0;
    for (int i = 0; i < 500'000; ++i) {
        const bool is_large = i % 25'000 == 1;
        const double weight = sampler.weight_of(is_large ? 1 << 20 : 100, kStart + i * 10us);
        if (is_large) large += weight;
    }
    EXPECT_NEAR(large, 20, 2);
}

TEST(LoadMeter, CountsAKeyUnderEachOfItsPrefixes) {
    LoadMeter meter(kStart);
    meter.add({"route", "", "/registry/pods/web42", 3, 300}, kStart);
    const LoadReport report = meter.report(kStart + 1s);
    for (const char* name :
         {"/registry/*", "/registry/pods/*", "/registry/pods/web*", "/registry/pods/web42"})
        EXPECT_EQ(requests_of(report.prefixes, name), 3) << name;
    EXPECT_EQ(report.prefixes.names().size(), 4U);
}

TEST(LoadMeter, KeepsABusyPrefixAmongManyRareOnes) {
    LoadMeter meter(kStart);
    for (int i = 0; i < 100'000; ++i) {
        const std::string key = i % 20 == 0 ? "busy/k" : std::to_string(i) + "/k";
        meter.add({"route", "", key, 1, 100}, kStart);
    }
    const LoadReport report = meter.report(kStart + 1s);
    EXPECT_EQ(requests_of(report.prefixes, "busy/*"), 5'000);
    EXPECT_LE(report.prefixes.names().size(), LoadTable::kNamesMax);
}

TEST(LoadMeter, ForgetsALoadAfterTwoPeriods) {
    LoadMeter meter(kStart);
    meter.add({"route", "alice", "k", 1, 100}, kStart);
    EXPECT_EQ(meter.report(kStart + LoadMeter::kPeriod).total.requests, 1);
    const LoadReport later = meter.report(kStart + 2 * LoadMeter::kPeriod);
    EXPECT_EQ(later.total.requests, 0);
    EXPECT_TRUE(later.clients.names().empty());
}

TEST(LoadMeter, CountsTheOutcomesAndOperationsOfANamedClient) {
    using enum SampledOutcome;
    LoadMeter meter(kStart);
    meter.native_sockets().note("route", -1, "10.0.0.7:5000");
    meter.native_sockets().name("route", {"a\tb", 812});
    meter.add({"route", "shop", "k", 4, 100, "GET", succeeded}, kStart);
    meter.add({"route", "shop", "k", 2, 100, "SET", condition_failed}, kStart);
    meter.add({"route", "shop", "k", 1, 100, "SET", failed}, kStart);

    const LoadReport report = meter.report(kStart + 1s);
    const RequestSender sender{"native", "10.0.0.7:5000", "shop", "a\\x09b", 812};
    EXPECT_EQ(sender_in_row(row_name_of(sender)), sender);
    const Load& load = report.clients.names().at(row_name_of(sender));
    EXPECT_EQ(std::tuple(load.requests, load.failed_conditions, load.errors), std::tuple(7, 2, 1));
    EXPECT_EQ(load.operations, (decltype(load.operations){{"GET", 4}, {"SET", 3}}));
    EXPECT_EQ(requests_of(report.clients, row_name_of({"native", "10.0.0.7:*", "shop", "a\\x09b"})),
              7);
    EXPECT_EQ(report.prefixes.names().at("k").failed_conditions, 2);
}

// The sockets of these tests are negative, so that no real descriptor is asked for its address.
TEST(ClientSockets, AClientKeepsItsNameWhileOthersComeAndGo) {
    ClientSockets sockets;
    sockets.note("steady", -1);
    sockets.name("steady", {std::string(1'000, 'x'), 7});
    for (std::size_t i = 0; i < ClientSockets::kOlderMax + 2; ++i)
        sockets.note("brief" + std::to_string(i), -2);
    sockets.note("steady", -1);
    EXPECT_EQ(sockets.find("steady").value().program, std::string(64, 'x') + "...");
    EXPECT_FALSE(sockets.find("brief0"));
    EXPECT_TRUE(sockets.find("brief1"));
}

TEST(ClientSockets, TheNextClientOfASocketInheritsNoName) {
    ClientSockets sockets;
    sockets.note("first", -1);
    sockets.name("first", {"worker", 7});
    sockets.note("second", -1);
    EXPECT_EQ(sockets.find("second").value().program, "");
    EXPECT_EQ(sockets.find("first").value().program, "worker");
}

TEST(LockHolders, ARetryDoesNotReplaceALaterHolder) {
    LockHolders locks;
    locks.add({"second", "", "lock/a", 9, 10'000}, kStart);
    locks.add({"first", "", "lock/a", 5, 10'000}, kStart + 1s);
    EXPECT_EQ(locks.recent(kStart + 1s).at("lock/a").route, "second");
    EXPECT_TRUE(locks.recent(kStart + 10s + LockHolders::kKeptAfterTtl).empty());
}

TEST(LockHolders, ARenewalThatHasLapsedOutlastsTheTakeover) {
    LockHolders locks;
    locks.add({"first", "", "lock/a", 5, 10'000}, kStart);
    EXPECT_FALSE(locks.recent(kStart).at("lock/a").renewed);
    locks.add({"first", "", "lock/a", 6, 10'000}, kStart + 3s);
    EXPECT_TRUE(locks.recent(kStart + 3s).at("lock/a").renewed);
    locks.add({"second", "", "lock/a", 8, 10'000}, kStart + 13s);
    EXPECT_FALSE(locks.recent(kStart + 13s).at("lock/a").renewed);
    ASSERT_EQ(locks.lapsed(kStart + 13s).size(), 1U);
    EXPECT_EQ(locks.lapsed(kStart + 13s).front().second.revision, 6U);
    EXPECT_TRUE(locks.lapsed(kStart + 13s + LockHolders::kKeptAfterTtl).empty());
}

TEST(LockHolders, AFullTableMakesRoomOnlyFromLocksThatAreNotHeld) {
    LockHolders locks;
    for (std::size_t i = 0; i < LockHolders::kLocksMax; ++i)
        locks.add({"route", "", "lock/" + std::to_string(i), i + 1, 10'000}, kStart);
    locks.add({"route", "", "lock/new", 1'000, 10'000}, kStart);
    EXPECT_FALSE(locks.recent(kStart).contains("lock/new"));
    locks.add({"route", "", "lock/0", 1'001, 0}, kStart);
    locks.add({"route", "", "lock/new", 1'002, 10'000}, kStart + 1s);
    EXPECT_TRUE(locks.recent(kStart + 1s).contains("lock/new"));
    EXPECT_EQ(locks.recent(kStart + 1s).size(), LockHolders::kLocksMax);
}

TEST(LockKeys, OnlyTheKeysOfLocksNameALock) {
    EXPECT_EQ(client::lock_behind("lock/job"), "lock/job");
    EXPECT_EQ(client::lock_behind("door/694d77aa9e38260f"), "door/");
    for (const char* key : {"", "/", "694d77aa9e38260f", "user/42", "user-694d77aa9e38260f"})
        EXPECT_EQ(client::lock_behind(key), "") << key;
}

}  // namespace load_meter_test
}  // namespace raftbus::testing
