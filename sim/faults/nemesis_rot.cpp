// SPDX-License-Identifier: MPL-2.0
// nemesis_rot: bits that change in the nodes' durable states.
#include "sim/faults/nemesis.hpp"
#include "sim/sim_base.hpp"

namespace raftbus::sim {

// One state at a time: if all were damaged, none could repair the others.
void Nemesis::rot_state(const Strike& strike, std::uint32_t node, Random& random) {
    constexpr std::size_t kNodesMin = 3;
    if (plan_.nodes < kNodesMin) return;
    for (std::uint32_t n = 1; n <= cluster_.size(); ++n)
        if (!cluster_.node(n).base().sound()) return;
    SimNode& machine = cluster_.node(node);
    if (random.below(2) == 0 && machine.base().rot_value(machine.disk(), random))
        note(strike, "a large value of n" + std::to_string(node));
    else if (machine.base().rot(random))
        note(strike, "n" + std::to_string(node));
}

}  // namespace raftbus::sim
