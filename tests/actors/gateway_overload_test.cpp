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

TEST_F(SlowMachine, KeepsAShortQueueUnderLastingOverload) {
    offer(3, 10s, 5'000);
    run(2s);
    EXPECT_EQ(ended["ok"] + ended["apply-overload"], 3'000U);
}

TEST_F(SlowMachine, ServesBurstsThatFitTheirDeadlines) {
    send(450, 5'000);
    run(6s);
    send(85, 1'000);
    run(2s);
    offer(3, 2s, 5'000);
    run(5s);
    EXPECT_EQ(ended, (Counts{{"ok", 1'135}}));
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
    offer(3, 4s, 2'000);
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
    offer(90, 10ms);
    offer(0, 1s);
    EXPECT_EQ(ended["ok"], 90);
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
