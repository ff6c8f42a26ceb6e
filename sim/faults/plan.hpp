// SPDX-License-Identifier: MPL-2.0
// plan: all that a run does to its cluster, drawn from the seed before it begins.
//
// Owns: the options of a run, and what is drawn. Must not know: how a fault is caused (nemesis).
//
// Swarm testing (Groce et al. 2012): which faults there are, and how often, is itself drawn, so
// some runs have none of one kind. Each strike is drawn from its own seed: leaving one out, or a
// whole kind, changes no other. That makes it easy to shrink a failing plan.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "sim/clients/workload.hpp"
#include "sim/faults/faults.hpp"
#include "sim/machine/machine_alone.hpp"
#include "sim/network/network.hpp"
#include "sim/sim_node.hpp"

namespace raftbus::sim {

// The options of a run. What is not given is drawn from the seed.
struct RunOptions {
    std::uint64_t seed = 1;
    std::optional<std::size_t> nodes;  // 1 to 15
    std::optional<std::size_t> clients;
    std::optional<std::size_t> spares;  // machines for nodes that join
    Duration duration = std::chrono::seconds(60);
    std::optional<Faults> faults;                     // nullopt: some of all, drawn
    Faults without;                                   // these are left out of what would be drawn
    std::optional<std::vector<std::size_t>> strikes;  // by number; nullopt: all
    bool refine = false;             // see sim/checkers/refinement.hpp; the run stays the same
    bool raft_only = false;          // with `refine`: the data actors are not replayed
    bool step_rules = true;          // false: to learn what the other checks find without them
    std::optional<bool> cold_cache;  // Look-ups miss the state's cache, and go to reader threads.
    const MachineType* machine = nullptr;    // The user's machine, which outlives the run.
    MachineAloneOptions machine_alone = {};  // It applies only with a machine.
    Observer* observer = nullptr;
    Tamper* tamper = nullptr;
};

struct FaultEvent {
    std::size_t number = 0;
    Duration at{};  // since the run's beginning
    Fault fault = Fault::crash;
    Duration lasts{};
    std::uint64_t seed = 0;  // for all else that it draws
};

// How long a disk takes.
struct DiskTimes {
    Duration write_max{20};
    Duration sync_min{50};
    Duration sync_max{500};
};

struct Plan {
    RunOptions asked;
    std::size_t nodes = 3;
    std::size_t spares = 0;  // machines for nodes that join
    Faults faults;           // those that occur
    Weather weather;
    Pace pace;
    DiskTimes disk;
    NodeOptions node;
    std::vector<std::uint32_t> priorities;  // by node, as leaders; empty: none is preferred
    WorkloadOptions workload;
    std::vector<std::int64_t> clock_rates;  // by node, see NodeClock
    std::vector<FaultEvent> strikes;        // in the order of time
};

Plan make_plan(const RunOptions& options);

}  // namespace raftbus::sim
