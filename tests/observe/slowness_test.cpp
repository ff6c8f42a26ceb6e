// SPDX-License-Identifier: MPL-2.0
// When the clients' service is slow or failing, and which stage gets the blame.
#include "observe/why/slowness.hpp"

#include <gtest/gtest.h>

#include "observe/why/diagnosis.hpp"

namespace raftbus::observe::slowness_test {

using namespace std::chrono_literals;

TimeBuckets times(std::initializer_list<std::pair<int, Duration>> groups) {
    TimeBuckets all;
    for (const auto& [count, took] : groups)
        for (int i = 0; i < count; ++i) all.add(took);
    return all;
}

// Three voters, of which n1 leads. The methods describe the next second, and pass() ends it.
class Stages : public ::testing::Test {
protected:
    Stages() {
        for (std::uint64_t node = 1; node <= 3; ++node) {
            const Value status =
                Value::Map{{"role", node == 1 ? "leader" : "follower"}, {"leader", 1}, {"term", 1}};
            Counters counters{.actors = std::vector<node::ActorCounters>(kActorCount),
                              .peers = {{NodeId(1)}, {NodeId(2)}, {NodeId(3)}}};
            look.nodes.push_back({{.node = node, .kind = "voter", .status = status},
                                  {.counters = std::move(counters), .live = true}});
        }
        pass();
    }

    Counters& of(int node) { return look.nodes.at(node - 1).figures.counters; }
    void answer(int node, const TimeBuckets& took, const std::string& code = "OK") {
        std::vector<RequestTimes>& all = of(node).requests;
        auto found = std::ranges::find(all, code, &RequestTimes::code);
        if (found == all.end()) found = all.insert(found, {"SET", code, {}});
        add_times(found->times, took);
    }
    void starve(int node, const TimeBuckets& delays) {
        add_times(of(node).lateness.late, delays);
        add_times(of(node).lateness.starved, delays);
    }
    void ping(int from, int to, const TimeBuckets& took) {
        add_times(of(from).peers.at(to - 1).round_trips, took);
    }
    // The node goes on working, but does not answer the observer at this address.
    void silence(int node, const std::string& address) {
        NodeLook& silent = look.nodes.at(node - 1);
        silent.client = address;
        silent.status.reset();
        silent.figures.live = false;
    }
    void pass() {
        look.at += 1s;
        for (NodeLook& node : look.nodes) {
            node.figures.counters.time += 1s;
            node.figures.counters.lateness.measured += 1s;
            for (node::PeerCounters& peer : node.figures.counters.peers) ++peer.heard;
        }
        looks.add(look);
    }
    // Returns each finding's kind and node after two such seconds. A star marks the stage in which
    // the slow requests spend their time.
    std::string after_twice(const std::function<void()>& second) {
        for (int i = 0; i < 2; ++i) {
            second();
            pass();
        }
        std::string all;
        for (const Finding& finding : diagnose(looks).findings)
            all += std::string(finding.kind) + std::to_string(finding.node) +
                   (finding.text.contains("spend most") ? "* " : " ");
        return all;
    }

    Look look;
    Looks looks;
};

TEST_F(Stages, TheVerdictHasTheLatencyAndTheShareOfErrors) {
    EXPECT_EQ(after_twice([&] {
                  answer(1, times({{199, 2ms}}));
                  answer(1, times({{200, 2ms}}), "CONDITION_FAILED");
                  answer(2, times({{1, 2ms}}), "BUSY");
              }),
              "");
    EXPECT_EQ(diagnose(looks).service.text(),
              "Writes take 2.0 ms (p99 2.0 ms), and 0.25 % of the requests fail with BUSY. "
              "The condition of 50 % of the writes does not hold.");
}

TEST_F(Stages, OneHiccupIsNoFindingButItsRepetitionIs) {
    const auto hiccup = [&] { answer(1, times({{50, 1ms}, {4, 200ms}})); };
    int second = 0;
    EXPECT_EQ(after_twice([&] { ++second == 1 ? hiccup() : answer(1, times({{900, 1ms}})); }), "");
    EXPECT_EQ(after_twice(hiccup), "slow0 ");
    EXPECT_EQ(diagnose(looks).state, "impaired");
}

TEST_F(Stages, ErrorsThatLastAreAFinding) {
    EXPECT_EQ(after_twice([&] { answer(3, times({{5, 1ms}}), "QUOTA_EXCEEDED"); }), "failing0 ");
}

TEST_F(Stages, AStarvedNodeMakesItsDiskAndLinksLookSlow) {
    EXPECT_EQ(after_twice([&] {
                  answer(2, times({{5, 150ms}}));
                  starve(1, times({{5, 150ms}, {8, 0ms}}));
                  add_times(of(1).syncs, times({{2, 160ms}, {3, 1ms}}));
                  ping(2, 1, times({{10, 70ms}}));
              }),
              "starved1* ");
}

TEST_F(Stages, AMachineThatSleepsIsNoLackOfCpu) {
    EXPECT_EQ(after_twice([&] {
                  answer(1, times({{5, 190ms}}));
                  starve(1, times({{5, 170ms}}));
                  add_times(of(1).actors[std::size_t(ActorName::state_machine)].turns,
                            times({{5, 190ms}}));
              }),
              "slow-apply1* ");
}

TEST_F(Stages, TheSlowestStageIsNotBlamedIfTheQuorumDoesNotNeedIt) {
    EXPECT_EQ(after_twice([&] {
                  answer(1, times({{10, 90ms}}));
                  ping(1, 2, times({{10, 85ms}}));
                  add_times(of(3).syncs, times({{2, 450ms}}));
              }),
              "slow-link2* slow-disk3 ");
}

TEST_F(Stages, LostPacketsAreAFindingOnAnIdleCluster) {
    EXPECT_EQ(after_twice([&] {
                  of(3).peers[0].packets += 40;
                  of(3).peers[0].packets_after_gaps += 4;
              }),
              "slow-link3 ");
}

TEST_F(Stages, OneEndOfALinkShowsItsLoss) {
    silence(1, "ipc:///var/lib/etcd/sockets/1.client");
    EXPECT_EQ(after_twice([&] {
                  answer(2, times({{5, 200ms}}));
                  ping(2, 1, times({{10, 100ms}}));
                  of(2).peers[0].packets += 40;
                  of(2).peers[0].packets_after_gaps += 4;
                  of(3).peers[0].packets += 40;
                  of(3).peers[0].packets_after_gaps += 4;
                  ping(3, 1, times({{10, 150ms}}));
              }),
              "slow-link2* slow-link3 unreachable1 ");
    EXPECT_FALSE(diagnose(looks).findings.back().advice.contains("firewall"));
}

TEST_F(Stages, ALateAnswerOfASilentNodeIsNoEvidenceAgainstItsLink) {
    silence(1, "tcp://10.0.0.1:7238");
    EXPECT_EQ(after_twice([&] { ping(2, 1, times({{10, 100ms}})); }), "unreachable1 ");
    EXPECT_TRUE(diagnose(looks).findings.back().advice.contains("firewall"));
}

TEST_F(Stages, TheKernelsCountersGiveTheCauseOfStarvation) {
    const auto cause_with = [&](Duration& counter) {
        after_twice([&] {
            starve(1, times({{5, 150ms}}));
            counter += 700ms;
        });
        return diagnose(looks).findings.at(0).text;
    };
    EXPECT_TRUE(cause_with(of(1).throttled).contains("control group"));
    EXPECT_TRUE(cause_with(of(1).lateness.cpu_wait).contains("occupy the CPUs"));
    EXPECT_TRUE(cause_with(of(1).cpu_time).contains("paused"));
}

TEST(Figures, QuantilesAreOfWhatHasGrown) {
    const Counters before{.syncs = times({{90, 1ms}})};
    const Counters after{.syncs = times({{90, 1ms}, {10, 3ms}})};
    const TimeBuckets growth = growth_between(before, after).syncs;
    EXPECT_EQ(quantile_of(growth, 0.5), 3072us);
    EXPECT_EQ(mean_of(growth), 3ms);
    EXPECT_EQ(quantile_of({}, 0.5), 0us);
}

TEST(Figures, TheyTravelWholeAndRubbishGivesNone) {
    const Figures sent{
        .counters = {.time = 1s}, .errors = {{.text = "full"}}, .machine_replay = 2s};
    const Figures received = node::decode_figures(node::encode_figures(sent));
    EXPECT_EQ(received.errors.at(0).text, "full");
    EXPECT_EQ(received.machine_replay, 2s);
    for (const char* rubbish : {"", "!", "AAAA"})
        EXPECT_TRUE(node::decode_figures(rubbish).empty());
}

}  // namespace raftbus::observe::slowness_test
