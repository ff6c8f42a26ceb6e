// SPDX-License-Identifier: MPL-2.0
// Whole runs: the same seed makes the same run, leaving out a part of a plan changes nothing else,
// and the rare branches for which the simulator exists are reached.

#include "sim/simulation.hpp"

#include <gtest/gtest.h>

#include <algorithm>
#include <ostream>
#include <set>

#include "sim/progress/overload.hpp"

namespace raftbus::sim {
namespace simulation_test {

using namespace std::chrono_literals;

RunOptions run_of(std::uint64_t seed, Duration duration) {
    RunOptions options;
    options.seed = seed;
    options.duration = duration;
    return options;
}

TEST(Simulation, TheSameSeedMakesTheSameRun) {
    for (std::uint64_t seed = 1; seed <= 8; ++seed) {
        const RunResult once = simulate(run_of(seed, 4s));
        const RunResult again = simulate(run_of(seed, 4s));
        EXPECT_EQ(once.hash, again.hash) << "seed " << seed;
        EXPECT_EQ(once.steps, again.steps);
        EXPECT_EQ(once.what, again.what);
        EXPECT_EQ(once.at, again.at);
    }
}

TEST(Simulation, AnotherSeedMakesAnotherRun) {
    EXPECT_NE(simulate(run_of(1, 2s)).hash, simulate(run_of(2, 2s)).hash);
}

TEST(Simulation, ObservingChangesNothing) {
    class Tracing : public Observer {
    public:
        bool traces() const override { return true; }
        void on_trace(const TraceEvent&) override { ++events; }
        std::size_t events = 0;
    } observer;
    RunOptions options = run_of(3, 2s);
    const std::uint64_t unobserved = simulate(options).hash;
    options.observer = &observer;
    EXPECT_EQ(simulate(options).hash, unobserved);
    EXPECT_GT(observer.events, 100u);
}

TEST(Simulation, WithoutFaultsOneLeaderAnswersEverything) {
    RunOptions options = run_of(5, 10s);
    options.faults = Faults();
    const RunResult result = simulate(options);
    EXPECT_EQ(result.ending, Ending::passed) << result.what;
    EXPECT_EQ(result.unknown, 0u);
    EXPECT_LE(result.terms_led, 2u);
    EXPECT_GT(result.answered, 10u);
}

TEST(Plan, LeavingAStrikeOutChangesNoOther) {
    const Plan all = make_plan(run_of(11, 60s));
    ASSERT_GT(all.strikes.size(), 3u);
    RunOptions fewer = run_of(11, 60s);
    fewer.strikes = {all.strikes[1].number, all.strikes[3].number};
    const Plan some = make_plan(fewer);
    ASSERT_EQ(some.strikes.size(), 2u);
    for (const std::size_t i : {0, 1}) {
        const FaultEvent& kept = all.strikes[2 * i + 1];
        EXPECT_EQ(some.strikes[i].at, kept.at);
        EXPECT_EQ(some.strikes[i].fault, kept.fault);
        EXPECT_EQ(some.strikes[i].seed, kept.seed);
    }
}

TEST(Plan, EveryFaultIsDrawnAndSomeRunsLackIt) {
    Faults seen, lacked;
    std::set<Fault> struck;
    for (std::uint64_t seed = 1; seed <= 60; ++seed) {
        const Plan plan = make_plan(run_of(seed, 60s));
        seen |= plan.faults;
        lacked |= ~plan.faults;
        for (const FaultEvent& strike : plan.strikes) struck.insert(strike.fault);
    }
    EXPECT_TRUE(seen.all()) << to_text(~seen);
    EXPECT_TRUE(lacked.all()) << to_text(~lacked);
    EXPECT_EQ(struck.size(), kFaults - 8)
        << "all strike except the weather, keys, store and overload, which last a whole run";
}

TEST(Plan, FaultsHaveNames) {
    for (std::size_t f = 0; f < kFaults; ++f) {
        const auto fault = static_cast<Fault>(f);
        EXPECT_EQ(fault_from_text(to_string(fault)), fault);
        EXPECT_FALSE(meaning_of(fault).empty());
    }
    EXPECT_EQ(fault_from_text("bad-luck"), std::nullopt);
}

// As the seed was played before there were keys.
RunResult replayed(RunOptions options) {
    options.without.set(static_cast<std::size_t>(Fault::keys));
    options.without.set(static_cast<std::size_t>(Fault::store));
    options.cold_cache = false;
    return simulate(options);
}

// Seeds that once failed: keys that ended early, a conflict repeated for ever, a loss that was not
// noticed.
TEST(Simulation, SeedsThatOnceFailed) {
    for (const std::uint64_t seed : {901'630u, 911'652u, 1'002'045u}) {
        RunOptions options;
        options.seed = seed;
        options.nodes = 3;
        const RunResult result = replayed(options);
        EXPECT_FALSE(result.failed()) << "seed " << seed << ": " << result.what;
    }
}

// Watchers at a node that no member reaches, nodes that moved while they were away, a survivor that
// has missed a restore.
TEST(Simulation, SeedsWithNodesThatWereLeftBehind) {
    for (const std::uint64_t seed : {201'644u, 201'857u, 204'699u, 205'982u}) {
        const RunResult result = replayed(run_of(seed, 60s));
        EXPECT_FALSE(result.failed()) << "seed " << seed << ": " << result.what;
    }
}

// Huge bodies that piled up, a survivor that had just joined, an old address that came late, a
// directory without a log.
TEST(Simulation, SeedsOfSmallClusters) {
    using Run = std::pair<std::uint64_t, std::size_t>;
    for (const auto& [seed, nodes] :
         {Run{2'004'611, 2}, {2'016'656, 2}, {2'025'818, 3}, {2'025'830, 3}}) {
        RunOptions options = run_of(seed, 60s);
        options.nodes = nodes;
        const RunResult result = replayed(options);
        EXPECT_FALSE(result.failed()) << "seed " << seed << ": " << result.what;
    }
}

// A change that left the majority to a voter that had never run; reads that stalled after all
// faults had healed; an empty directory that was mixed up with another.
TEST(Simulation, SeedsWithANewNodeThatIsNeeded) {
    for (const std::uint64_t seed : {3'001'728u, 3'002'518u, 6'000'967u}) {
        const RunResult result = replayed(run_of(seed, 60s));
        EXPECT_FALSE(result.failed()) << "seed " << seed << ": " << result.what;
    }
}

// A node without a cache reads several keys at a past revision.
TEST(Simulation, AReadOfSeveralKeysFromTheDiskEnds) {
    const RunResult result = simulate(run_of(734, 60s));
    EXPECT_FALSE(result.failed()) << result.what;
}

// In these runs, some syncs are much faster than the others.
TEST(Simulation, OneFastSyncDoesNotEndTheHandlingOfOverload) {
    for (const std::uint64_t seed : {2U, 20U, 68U, 239U, 495U})
        EXPECT_EQ(check_progress_under_overload(seed, /*refine=*/false), std::nullopt) << seed;
}

// A text in a log or an event that shows a rare branch, and the fault that leads there.
struct Mark {
    std::string says;
    std::optional<Fault> by;  // nullopt: it needs none
    Duration lasts_min = 0s;  // of a strike
};

void PrintTo(const Mark& mark, std::ostream* out) {
    *out << mark.says;
}

class Listener : public Observer {
public:
    explicit Listener(std::string mark) : mark_(std::move(mark)) {}
    void on_log(Moment, Address, LogLevel, std::string_view text) override { note(text); }
    void on_event(Moment, std::string_view text) override { note(text); }
    bool heard = false;

private:
    void note(std::string_view text) { heard |= text.contains(mark_); }
    const std::string mark_;
};

class RareBranch : public ::testing::TestWithParam<Mark> {};

TEST_P(RareBranch, IsTaken) {
    const auto& [says, by, lasts_min] = GetParam();
    Listener listener(says);
    constexpr int kRunsMax = 12;
    for (std::uint64_t seed = 1, runs = 0; runs < kRunsMax && !listener.heard; ++seed) {
        RunOptions options = run_of(seed, 15s);
        options.nodes = 3;
        options.faults = Faults();
        if (by) options.faults->set(static_cast<std::size_t>(*by));
        options.observer = &listener;
        const std::vector<FaultEvent> strikes = make_plan(options).strikes;
        const bool long_enough = std::any_of(
            strikes.begin(), strikes.end(),
            [min = lasts_min](const FaultEvent& strike) { return strike.lasts >= min; });
        if (by >= Fault::cut && !long_enough) continue;
        ++runs;
        const RunResult result = simulate(options);
        EXPECT_FALSE(result.failed()) << "seed " << seed << ": " << result.what;
    }
    EXPECT_TRUE(listener.heard);
}

INSTANTIATE_TEST_SUITE_P(
    Simulation, RareBranch,
    ::testing::Values(
        Mark{"resending lost messages", Fault::loss},
        Mark{"no disk space for the Raft log", Fault::full_disk, 2s},
        Mark{"is available again", Fault::full_disk, 2s},
        Mark{"stepping down", Fault::partition, 1s}, Mark{"handing leadership over", Fault::elect},
        Mark{"this node's disk is not responding", Fault::hang, 3s},
        Mark{"the connection to leader", Fault::crash},
        Mark{"has stopped sending heartbeats", Fault::pause, 2s},
        Mark{"ends: a sync failed", Fault::sync_error}, Mark{"loses power", Fault::power},
        Mark{"stops", Fault::stop}, Mark{"sending a snapshot", Fault::partition, 2s},
        Mark{"installed a snapshot", Fault::partition, 2s}, Mark{"is emptied", Fault::repair},
        Mark{"suspend", Fault::suspend}, Mark{"another incarnation", Fault::restore},
        Mark{"a proposal that cannot be read", Fault::forge, 1s},
        Mark{"the state is flushed", std::nullopt}));

}  // namespace simulation_test
}  // namespace raftbus::sim
