// SPDX-License-Identifier: MPL-2.0
// After its faults, a run waits for a cluster that recovers slowly, but not for one that is stuck.
// The plans are written out, so that these tests do not depend on what a seed draws.

#include <gtest/gtest.h>

#include "actors/state_machine/state_machine.hpp"
#include "sim/sim_base.hpp"
#include "sim/simulation.hpp"

namespace raftbus::sim {
namespace recovery_phase_test {

using namespace std::chrono_literals;

// Three nodes without faults or clients. Node 1 leads, logs are short, and snapshots are slow.
Plan quiet_plan() {
    Plan plan;
    plan.priorities = {1, 0, 0};
    plan.clock_rates.assign(plan.nodes, NodeClock::kTrueRate);
    plan.workload.clients = 0;
    plan.node.segment_bytes = 1 << 10;
    plan.node.keep_entries = 10;
    plan.node.state.replay_entries = 10;
    plan.node.raft.tail_bytes_max = 0;
    plan.node.raft.snapshot_piece_bytes = 100;
    plan.node.raft.snapshot_bytes_per_second = 200;
    return plan;
}

// A snapshot of these keys takes more than two periods of the recovery phase.
void fill(Simulation& run) {
    for (int i = 0; i < 30; ++i) {
        run.workload().add(Set{std::string(600, 'v'), {}}, "key " + std::to_string(i));
        run.advance(100ms);
    }
    run.advance(10s);
}

// Returns the time from the end of the faults to the verdict.
Duration finish(Simulation& run) {
    const Duration healed = run.elapsed();
    run.end_faults_now();
    run.advance(1h);
    return run.elapsed() - healed;
}

TEST(RecoveryPhase, WaitsSeveralPeriodsForTheSnapshotOfANodeThatIsBehind) {
    Simulation run(quiet_plan());
    run.advance(3s);
    run.cluster().kill(3);
    fill(run);
    EXPECT_GT(finish(run), 2 * Simulation::kRecovery);
    EXPECT_FALSE(run.result().failed()) << run.result().what;
}

TEST(RecoveryPhase, WaitsForTheSnapshotOfADamagedNode) {
    Simulation run(quiet_plan());
    run.advance(3s);
    fill(run);
    SimNode& node = run.cluster().node(3);
    Random random(1);
    ASSERT_TRUE(node.base().rot(random));
    for (int scan = 0; scan < 100 && !node.state_machine().damage(); ++scan) {
        run.workload().add(ScanAll{}, {});
        run.advance(100ms);
    }
    ASSERT_TRUE(node.state_machine().damage());
    EXPECT_GT(finish(run), 2 * Simulation::kRecovery);
    EXPECT_FALSE(run.result().failed()) << run.result().what;
}

TEST(RecoveryPhase, WaitsLongerForClientsOnlyWhileAFormerMemberRuns) {
    for (const bool removed : {false, true}) {
        Plan plan = quiet_plan();
        plan.node = {};
        plan.workload.clients = 20;  // Some lose a request at node 3, and wait for their timeout.
        plan.workload.timeout_min = plan.workload.timeout_max = 10min;
        Simulation run(plan);
        run.advance(3s);
        run.cluster().kill(3);
        if (removed)
            run.cluster().change_members({ChangeNumber(1), {ChangeKind::remove, {NodeId(3)}}});
        run.advance(3s);
        EXPECT_EQ(finish(run) / Simulation::kRecovery, removed ? 2 : 1);
        EXPECT_EQ(run.result().what, "clients get no answers");
    }
}

}  // namespace recovery_phase_test
}  // namespace raftbus::sim
