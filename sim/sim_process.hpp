// SPDX-License-Identifier: MPL-2.0
// sim_process: what a simulated node has while its process is alive. Only sim_node.cpp includes it.
#pragma once

#include <deque>

#include "sim/checkers/refinement.hpp"
#include "sim/sim_context.hpp"
#include "sim/sim_node.hpp"

namespace raftbus::sim {

// An actor and what waits for it.
struct SimNode::Slot {
    Slot(World& world, SimNode& node, ActorName name, std::uint64_t seed)
        : context(world, node, name, seed) {}

    SimContext context;
    std::unique_ptr<Actor> actor;
    Moment busy_until;
    bool wakes = false;  // will be woken
    std::vector<Waiting> waiting;
};

struct SimNode::Process {
    RaftOptions raft;
    NodeId owner;
    std::unique_ptr<Log> log;
    std::unique_ptr<KvState> state;
    GatewayOptions gateway;
    std::unique_ptr<Refinement> refinement;  // null: nothing is recorded
    std::optional<recording::Recorder> recorder;
    std::array<std::unique_ptr<Slot>, kActorCount> slots;
    std::array<std::deque<std::pair<JobId, std::function<void()>>>, 3> jobs;  // by thread
    std::array<Moment, 3> jobs_until;
};

}  // namespace raftbus::sim
