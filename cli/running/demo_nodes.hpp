// SPDX-License-Identifier: MPL-2.0
// demo_nodes: the processes and the directory of a temporary cluster on loopback.
//
// Invariants: a node keeps its ports and its data when it starts again. No process and no file
// outlasts the object. Must not know: who injects the faults.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "base/program/child.hpp"

namespace raftbus::cli {

class DemoNodes {
public:
    struct Ports {
        std::uint16_t client, peer, trace;
    };

    // Starts one node for each element of `ports`, and waits until all have joined. Throws Failure.
    DemoNodes(std::vector<Ports> ports, std::vector<std::string> node_options);

    // Does "kill", "start", "pause" or "resume" to a node, also twice.
    void control(const std::string& action, std::uint64_t node);

    const ScratchDirectory directory{"raftbus-demo"};
    std::vector<std::string> endpoints;

private:
    void start(std::uint64_t node);

    const std::vector<Ports> ports_;
    const std::vector<std::string> node_options_;
    std::string peers_;
    std::map<std::uint64_t, Child> running_;
};

}  // namespace raftbus::cli
