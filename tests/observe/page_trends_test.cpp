// SPDX-License-Identifier: MPL-2.0
// The samples behind the web UI's charts.
#include <gtest/gtest.h>

#include "base/program/json.hpp"
#include "observe/page/trends.hpp"

namespace raftbus::observe::page {
namespace page_trends_test {

using namespace std::chrono_literals;

// The node has served five requests per second since its start.
void add(Trends& trends, std::chrono::seconds at, std::uint64_t uptime_s, bool metrics = true) {
    NodeLook node{{.node = 1, .status = Value::Map{{"uptime_ms", 1000 * uptime_s}}}};
    const RequestTimes gets{"GET", "OK", {.counts = {5 * uptime_s}}};
    if (metrics) node.figures = {.counters = {.time = at + 1h, .requests = {gets}}, .live = true};
    trends.add(WallTime(at.count()), {.at = at, .nodes = {node}});
}

Value::List samples(const Trends& trends, Duration after = Duration::min()) {
    return from_json(trends.after(after))->list();
}

TEST(PageTrends, OneSampleIsKeptForEveryTenSecondsOfThreeHours) {
    Trends trends;
    for (auto at = 0s; at <= 4h; at += 5s) add(trends, at, 1);
    EXPECT_EQ(samples(trends).size(), 3 * 360U + 1);
    EXPECT_EQ(samples(trends).front()["at"].number(), 3600U);
    EXPECT_EQ(samples(trends, 4h - 10s).size(), 1U);
}

TEST(PageTrends, ARestartLeavesAGapInTheRates) {
    Trends trends;
    add(trends, 0s, 100);
    add(trends, 10s, 110);
    add(trends, 20s, 2);
    EXPECT_EQ(samples(trends)[1]["nodes"][0]["rate"], Value(5.0));
    EXPECT_TRUE(samples(trends)[2]["nodes"][0]["rate"].empty());
}

TEST(PageTrends, OnlyAUserWhoMayReadMetricsGetsTheNodesEarlierSamples) {
    Trends of_node, of_admin(&of_node), of_app(&of_node);
    add(of_node, 0s, 1);
    add(of_admin, 15s, 16);
    add(of_app, 15s, 16, false);
    EXPECT_EQ(samples(of_admin).size(), 2U);
    EXPECT_EQ(samples(of_app).size(), 1U);
}

}  // namespace page_trends_test
}  // namespace raftbus::observe::page
