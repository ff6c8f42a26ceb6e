// SPDX-License-Identifier: MPL-2.0
// sim_process: what a simulated node has while its process is alive. Only sim_node.cpp includes it.
#pragma once

#include <deque>

#include "recording/data/recorder.hpp"
#include "recording/recorder.hpp"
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
    Process(NodeId node, bool replays_data, Observer* observer)
        : data([&](recording::Part part) { return new_tape(node, part, replays_data, observer); }) {
    }
    // Null if nothing is recorded.
    recording::Tape* new_tape(NodeId node, recording::Part part, bool refines, Observer* observer) {
        if (!refines && !(observer && observer->records())) return nullptr;
        return &refinements.emplace_back(node, part, refines, observer);
    }

    std::deque<Refinement> refinements;
    recording::DataRecorder data;
    RaftOptions raft;
    NodeId owner;
    std::unique_ptr<Log> log;
    std::unique_ptr<KvState> state;
    GatewayOptions gateway;
    std::optional<recording::Recorder> recorder;
    std::array<std::unique_ptr<Slot>, kActorCount> slots;
    std::array<std::deque<std::pair<JobId, std::function<void()>>>, 3> jobs;  // by thread
    std::array<Moment, 3> jobs_until;
};

}  // namespace raftbus::sim
