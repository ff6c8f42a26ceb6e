// SPDX-License-Identifier: MPL-2.0
// A gateway that gets more writes than its cluster can take. The test plays all other actors.
#include <gtest/gtest.h>

#include <deque>
#include <map>

#include "tests/testing/gateway_scene.hpp"

namespace raftbus {
namespace gateway_overload_test {

using namespace testing;

// A log that commits after a fixed time, and a machine that applies one command after another.
class SlowMachine : public ::testing::Test {
protected:
    SlowMachine() { node.leader(1, 2); }

    void send(std::size_t count, int timeout_ms) {
        node.ask_all(std::vector<Json>(
            count, {{"op", "APPLY"}, {"value", "work"}, {"timeout_ms", timeout_ms}}));
    }
    // Sends `count` commands in every tick.
    void offer(std::size_t count, Duration time, int timeout_ms) {
        for (; time > 0s; time -= kTick) {
            if (count > 0) send(count, timeout_ms);
            tick();
        }
    }
    void run(Duration time) { offer(0, time, 0); }

    void tick() {
        const Moment now = node.context.now();
        while (!log.empty() && log.front().applied_at <= now) {
            const Propose done = log.front().proposal;
            log.pop_front();
            applied += done.count;
            node.applied(applied, 1, {written(done.proposal, 1, done.count)});
        }
        for (const Propose& proposal : node.context.take<Propose>()) {
            free_at = std::max(free_at, now + commit_time) + proposal.count * command_time;
            log.push_back({proposal, now + commit_time, free_at});
        }
        if (node.count<AskReport>() > 0) {
            ReplicatorReport report;
            const bool applying = !log.empty() && log.front().committed_at <= now;
            report.last = report.end.durable = LogIndex(applied + log.size());
            report.commit = LogIndex(applying ? applied + 1 : applied);
            node.deliver(report, GatewayScene::neighbour(ActorName::replicator));
        }
        for (const auto& [route, reply] : node.take_replies())
            ++ended[reply.value("reason", reply.value("error", "ok"))];
        node.pass(kTick);
    }

    struct Entry {
        Propose proposal;
        Moment committed_at, applied_at;
    };
    using Counts = std::map<std::string, std::uint64_t>;
    static constexpr Duration kTick = 10ms;

    GatewayScene node{{.machine_version = 1}};
    Duration command_time = kTick, commit_time = 5ms;
    std::deque<Entry> log;
    Moment free_at;
    std::uint64_t applied = 0;
    Counts ended;  // By reason, or else by error.
};

TEST_F(SlowMachine, WorksAtItsCapacityAndExecutesNoRefusedCommand) {
    offer(10, 5s, 1'000);
    EXPECT_GE(ended["ok"], 430U);
    run(1s);
    EXPECT_EQ(ended["ok"] + ended["apply-overload"], 5'000U);
    EXPECT_EQ(applied, ended["ok"] + 1) << "the one is the node's announcement";
}

TEST_F(SlowMachine, HasNoBacklogOneTimeoutAfterAnOverload) {
    offer(3, 10s, 5'000);
    run(5s);
    EXPECT_EQ(ended["ok"] + ended["apply-overload"], 3'000U);
    EXPECT_TRUE(log.empty());
}

TEST_F(SlowMachine, ServesBurstsThatFitTheirDeadlines) {
    send(440, 5'000);
    run(6s);
    send(60, 1'000);
    run(2s);
    offer(3, 2s, 5'000);
    run(5s);
    offer(4, 2s, 10'000);
    run(10s);
    EXPECT_EQ(ended, (Counts{{"ok", 1'900}}));
}

TEST_F(SlowMachine, ServesAPoliteClientBesideAFlood) {
    send(5'000, 600'000);
    for (int command = 0; command < 50; ++command) {
        node.ask_all({{{"op", "APPLY"}, {"value", "work"}, {"timeout_ms", 1'000}}}, "polite");
        run(100ms);
    }
    run(1s);
    EXPECT_EQ(ended.size(), 1U) << "all are ok";
}

TEST_F(SlowMachine, RefusesNothingBecauseOfAStall) {
    command_time = 1ms;
    offer(5, 1s, 5'000);
    free_at += 4s;
    offer(5, 7s, 5'000);
    run(3s);
    EXPECT_EQ(ended, (Counts{{"ok", 4'000}}));
}

TEST_F(SlowMachine, RefusesNothingBecauseOfAnElection) {
    command_time = 1ms;
    offer(5, 1s, 5'000);
    node.leader(2, 0);
    offer(5, 4s, 5'000);
    node.leader(2, 3);
    offer(5, 2s, 5'000);
    run(3s);
    EXPECT_EQ(ended, (Counts{{"ok", 3'500}}));
}

TEST_F(SlowMachine, RefusesNothingBecauseOfSlowSyncs) {
    command_time = 10us;
    commit_time = 595ms;
    offer(10, 4s, 5'000);
    run(1s);
    EXPECT_EQ(ended, (Counts{{"ok", 4'000}}));
}

// A client keeps its retry at a node that names the stage, so a stalled node must not do that.
TEST_F(SlowMachine, NamesNoStageForATimeoutDuringAStall) {
    offer(3, 1s, 2'000);
    ended.clear();
    free_at += 1h;
    run(3s);
    EXPECT_GT(ended["TIMEOUT"], 0U);
}

TEST_F(SlowMachine, RepeatsALostProposalThatFillsTheWindow) {
    run(100ms);
    send(50, 5'000);
    node.sent<Propose>();
    run(2s);
    EXPECT_EQ(ended, (Counts{{"ok", 50}}));
}

TEST_F(SlowMachine, LetsKeysAndRenewalsOfTheSameConnectionPass) {
    send(400, 5'000);
    node.count<Propose>();
    node.ask_all({set(1, "lock"), {{"op", "RENEW"}, {"lease", 7}}});
    EXPECT_EQ(node.sent<Propose>().count, 2U);
}

// A state machine that answers one scan every 10 ms.
class ScanStorm : public ::testing::Test {
protected:
    void offer(std::size_t count, Duration time) {
        const Json scan{
            {"op", "SCAN"}, {"prefix", "k"}, {"consistency", "local"}, {"timeout_ms", 1'000}};
        for (; time > 0s; time -= 10ms) {
            node.ask_all(std::vector<Json>(count, scan));
            for (const ReadState& group : node.context.take<ReadState>())
                groups.push_back(group.read);
            node.pass(10ms);
            if (groups.empty()) continue;
            node.deliver(StateRead{groups.front(), LogIndex(1), {ScanAnswer{}}},
                         GatewayScene::neighbour(ActorName::state_machine));
            groups.pop_front();
            for (const auto& [route, reply] : node.take_replies())
                ++ended[reply.value("error", "ok")];
        }
    }

    GatewayScene node;
    std::deque<ReadNumber> groups;
    std::map<std::string, int> ended;
};

TEST_F(ScanStorm, IsServedAtTheCapacity) {
    offer(10, 2s);
    ended.clear();
    offer(10, 3s);
    EXPECT_EQ(ended["ok"], 300);
    EXPECT_EQ(ended.size(), 2U) << "all others are BUSY";
}

TEST_F(ScanStorm, IsNotRefusedIfItFitsItsDeadline) {
    offer(85, 10ms);
    offer(0, 1s);
    EXPECT_EQ(ended["ok"], 85);
}

// A state machine in which each COUNT needs ten turns of 2 ms after its trial.
class CountStorm : public ::testing::Test {
protected:
    void count(const std::string& connection, std::uint64_t timeout_ms, const char* prefix = "k") {
        node.ask_all({{{"op", "COUNT"},
                       {"prefix", prefix},
                       {"consistency", "local"},
                       {"timeout_ms", timeout_ms}}},
                     connection);
    }
    // A COUNT of the prefix "endless" never ends.
    void turn() {
        groups.append_range(node.context.take<ReadState>());
        node.pass(2ms);
        for (const auto& [route, reply] : node.take_replies()) ++ended[reply.value("error", "ok")];
        if (groups.empty()) return;
        StateRead reply{groups.front().read, LogIndex(1), {}};
        for (const Query& query : groups.front().queries) {
            RangeQuery rest = std::get<RangeQuery>(query);
            const bool was_on_trial = std::exchange(rest.on_trial, false);
            if (!was_on_trial && ++*rest.counted == 10 && rest.scan.start.view() != "endless")
                reply.answers.emplace_back(CountAnswer{});
            else
                reply.answers.emplace_back(Unfinished{rest});
            if (!was_on_trial) break;
        }
        groups.pop_front();
        node.deliver(std::move(reply), GatewayScene::neighbour(ActorName::state_machine));
    }

    GatewayScene node;
    std::deque<ReadState> groups;
    std::map<std::string, int> ended;
};

TEST_F(CountStorm, OnManyConnectionsIsServedNearTheCapacity) {
    constexpr int kTurns = 3'000, kCountsAtOnce = 30;
    for (int passed = 0; passed < kTurns; ++passed) {
        for (int n = 0; passed % 100 == 0 && n < kCountsAtOnce; ++n)
            count(std::to_string((passed / 100 * kCountsAtOnce + n) % 200), 1'000);
        turn();
    }
    EXPECT_GE(ended["ok"], kTurns / 10 * 8 / 10);
}

TEST_F(CountStorm, AnEndlessCountLetsOtherConnectionsHaveTheirTurns) {
    count("first", 600'000, "endless");
    for (int passed = 0; passed < 10; ++passed) turn();
    count("second", 1'000);
    for (int passed = 0; passed < 500; ++passed) turn();
    EXPECT_EQ(ended, (std::map<std::string, int>{{"ok", 1}}));
}

// The first attempt, the second write of its proposal, has timed out, and the retry has arrived.
class RetriedWrite : public ::testing::Test {
protected:
    RetriedWrite() {
        node.leader(1, 2);
        node.ask_all({write(1), write(2)});
        first = node.sent<Propose>();
        node.pass(1s);
        EXPECT_EQ(node.take_replies().size(), 2U);
        node.ask(write(2));
        EXPECT_EQ(node.count<Propose>(), 0U);
    }
    static Json write(int seq) {
        return {{"op", "NO-OP"}, {"session", 5}, {"seq", seq}, {"timeout_ms", 1'000}};
    }

    GatewayScene node;
    Propose first;
};

TEST_F(RetriedWrite, GetsTheOutcomeOfItsFirstAttempt) {
    node.applied(11, 1, {written(first.proposal, 10, 2)});
    EXPECT_EQ(node.reply().at("revision"), 11);
    EXPECT_EQ(node.count<Propose>(), 0U);
}

TEST_F(RetriedWrite, IsUnknownAtItsDeadline) {
    node.pass(1s);
    expect_failure(node.reply(), "TIMEOUT", "unknown");
}

TEST_F(RetriedWrite, IsProposedIfTheFirstAttemptWasRefused) {
    node.refuse(first.proposal, Refusal::busy);
    EXPECT_EQ(node.sent<Propose>().count, 1U);
}

TEST_F(RetriedWrite, IsProposedToANewLeader) {
    node.leader(2, 3);
    EXPECT_EQ(node.sent<Propose>().term, Term(2));
}

TEST_F(RetriedWrite, IsProposedAfterABrokenConnection) {
    node.deliver(PeerUp{NodeId(2)});
    EXPECT_EQ(node.sent<Propose>().count, 1U);
}

TEST_F(RetriedWrite, IsNoBadRequestIfItsSessionCouldNotKeepTheReply) {
    const OutcomeForgotten dropped{.newest = 9, .executed = true};
    node.applied(11, 1, {{first.proposal, {Written{10}, dropped}}});
    expect_failure(node.reply(), "TOO_LARGE", "unknown");
}

TEST(RequestReserve, AdmitsRenewalsAndProbesBeyondTheLimit) {
    GatewayScene node({.requests_max = 64, .requests_per_client_max = 64});
    node.ask_all(std::vector<Json>(65, set(1, "k")));
    expect_failure(node.reply(), "BUSY", "no");
    node.ask_all({{{"op", "RENEW"}, {"lease", 7}}, {{"op", "STATUS"}, {"id", 1}}});
    EXPECT_TRUE(node.take_replies().empty());
    node.ask_all(std::vector<Json>(2, {{"op", "STATUS"}}));
    expect_failure(node.reply(), "BUSY", "no");
}

TEST(RequestMemory, OneConnectionMayUseMostOfItButLeavesRoomForOthers) {
    constexpr std::uint64_t kBytesMax = 1'000'000;
    GatewayScene node({.bytes_max = kBytesMax});
    for (const char* loader : {"first", "second", "third"}) {
        for (const std::size_t bytes : {10'000, 100})
            node.ask_all(std::vector<Json>(200, set(1, "k", std::string(bytes, 'v'))), loader);
        expect_failure(node.take_replies().back().second, "BUSY", "no");
        node.ask_all({set(1, "k", std::string(500, 'v'))}, std::string("beside the ") + loader);
        EXPECT_TRUE(node.take_replies().empty());
    }
}

TEST(NotedRefusals, AFloodDoesNotHideAnotherReasonWithTheSameCode) {
    GatewayScene node({.requests_max = 64, .requests_per_client_max = 64});
    node.context.noted.clear();
    node.ask_all(std::vector<Json>(100, set(1, "k")));
    node.deliver(Stop{});
    node.ask_all(std::vector<Json>(100, set(1, "k")));
    ASSERT_EQ(node.context.noted.size(), 2U);
    EXPECT_EQ(node.context.noted[0].code, node.context.noted[1].code);
    EXPECT_EQ(node.context.noted[1].reason, Incident::Reason::stopping);
}

}  // namespace gateway_overload_test
}  // namespace raftbus
