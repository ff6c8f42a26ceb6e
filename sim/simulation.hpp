// SPDX-License-Identifier: MPL-2.0
// simulation: one run from its seed to its verdict.
//
// Owns: the phases of a run. A user's machine first runs alone. Then come the plan's faults, under
// load; then everything heals, and within a bounded time there must be a leader, a commit, and
// equal logs; then every key is read; keys with a time expire; and the clients' history is judged.
#pragma once

#include <optional>
#include <string>

#include "sim/faults/nemesis.hpp"
#include "sim/faults/plan.hpp"

namespace raftbus::sim {

enum class Ending : std::uint8_t {
    passed,
    wrong,      // an invariant is broken, or clients were told what cannot be true
    stuck,      // no progress although everything is healthy
    crashed,    // a check inside an actor failed
    undecided,  // the history was too hard to judge
};
std::string_view to_string(Ending ending);

struct RunResult {
    Ending ending = Ending::passed;
    std::string what;  // which rule is broken and how; empty: none
    Duration at{};     // since the run's beginning
    std::uint64_t hash = 0;
    // Counts.
    std::uint64_t steps = 0, messages = 0;
    std::size_t answered = 0, refused = 0, unknown = 0;
    std::size_t terms_led = 0;
    std::uint64_t committed = 0;
    std::size_t lives = 0;  // starts of processes
    std::uint64_t machine_commands = 0;

    bool before_cluster = false;  // The run has ended in the fast mode of the user's machine.
    bool in_machine = false;      // The cause of the failure is a mistake of the user's machine.
    bool failed() const { return ending != Ending::passed; }
};

class Simulation {
public:
    explicit Simulation(const RunOptions& options) : Simulation(make_plan(options)) {}
    explicit Simulation(Plan plan);

    // Continues for `time`, which is virtual, or to the end.
    void advance(Duration time);
    // Changes the cluster from outside. If that breaks a rule, the run ends.
    void attempt(const std::function<void()>& action);
    // Ends the time for faults: the cluster has to recover, and the run is judged.
    void end_faults_now() {
        if (phase_ == Phase::faults) phase_end_ = cluster_.now();
    }
    bool done() const { return phase_ == Phase::done; }
    // Valid once the run is done; before that, only the counts are.
    const RunResult& result();

    Duration elapsed() const { return cluster_.now() - begin_; }
    const Plan& plan() const { return plan_; }
    Cluster& cluster() { return cluster_; }
    const Cluster& cluster() const { return cluster_; }
    Workload& workload() { return workload_; }
    const Workload& workload() const { return workload_; }

    // How long the cluster may take to make progress after everything has healed.
    static constexpr Duration kRecovery = std::chrono::seconds(30);

private:
    enum class Phase : std::uint8_t { faults, recovery, reading, ageing, collecting, done };

    void check_machine_alone();
    void advance_to(Moment end);
    void end_faults();
    bool converged() const;
    bool is_known(const Member& member) const;
    std::string what_is_missing() const;
    void begin_reading();
    void begin_ageing();
    bool nothing_is_due() const;
    bool all_are_told() const;
    bool recovery_gets_time();
    bool watchers_get_on();
    void end_ageing();
    std::optional<std::string> what_outlasted();
    void await_collection(Moment until);
    void judge();
    void end(Ending ending, std::string what);

    const Plan plan_;
    Cluster cluster_;
    const Moment begin_;
    Nemesis nemesis_;
    Workload workload_;
    Phase phase_ = Phase::faults;
    Moment phase_end_;
    Moment next_look_;  // at the garbage on the disks
    Moment converged_at_;
    LogIndex converged_commit_;
    Term converged_in_;
    unsigned extensions_ = 0;    // of the recovery phase
    std::uint64_t watched_ = 0;  // WatchClients::progress when they last got more time
    bool aged_ = false;          // something was due when all was read
    bool machine_alone_is_due_;
    std::uint64_t commands_alone_ = 0;  // The fast mode has checked this many.
    RunResult result_;
};

// A whole run.
RunResult simulate(const RunOptions& options);

}  // namespace raftbus::sim
