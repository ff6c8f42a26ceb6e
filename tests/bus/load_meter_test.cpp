// SPDX-License-Identifier: MPL-2.0
// The sampling and the tables behind the busiest prefixes and clients.
#include "bus/metrics/load_meter.hpp"

#include <gtest/gtest.h>

#include "actors/gateway/requests/load_sampler.hpp"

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

}  // namespace load_meter_test
}  // namespace raftbus::testing
