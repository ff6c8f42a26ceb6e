// SPDX-License-Identifier: MPL-2.0
// nemesis_moves: nodes come back at other addresses.
#include <algorithm>

#include "actors/replicator/replicator.hpp"
#include "sim/faults/nemesis.hpp"

namespace raftbus::sim {

// One, two that swap their addresses, or all: their processes end, and start again with another
// command line. They know of each other only what their logs and command lines say.
void Nemesis::move(const Strike& strike, Random& random) {
    Nodes nodes = shuffled(random);
    std::erase_if(nodes, [&](std::uint32_t n) { return !cluster_.born(n); });
    const std::uint64_t drawn = random.below(4);
    const bool swap = drawn == 0 && nodes.size() > 1;
    if (swap) nodes.resize(2);
    if (drawn > 1) nodes = {victim(random)};
    std::erase_if(nodes, [&](std::uint32_t n) { return !cluster_.born(n); });
    if (nodes.empty()) return;
    std::string text;
    for (const std::uint32_t node : nodes)
        text += (text.empty() ? "n" : ",n") + std::to_string(node);
    note(strike, text + (swap ? " take each other's place" : " come back elsewhere"));
    for (const std::uint32_t node : nodes)
        if (cluster_.node(node).alive()) cluster_.kill(node);
    if (swap) {
        cluster_.swap_places(nodes[0], nodes[1]);
    } else {
        for (const std::uint32_t node : nodes) cluster_.move(node, strike.number);
    }
    for (const std::uint32_t node : nodes)
        restart_later(node, Duration(random.below(strike.lasts.count()) + 1'000));
}

// A node tells the leader that it has moved. If the leader joined while it was away, they do not
// find each other, and an operator types `raftbus members update`.
void Nemesis::update_lost_addresses() {
    const auto leader = cluster_.leader();
    if (!leader) return;
    const Configuration now = *cluster_.configuration();
    for (const Member& member : now.members) {
        const SimNode& node = cluster_.node(member.node);
        const Member& here = cluster_.places().at(member.node);
        if (!node.runs() || member.peer == here.peer) continue;
        if (node.replicator().log().configurations().in_force().configuration.find(*leader))
            continue;
        cluster_.send({*leader, ActorName::gateway}, {*leader, ActorName::replicator},
                      ChangeMembers{ChangeNumber(1), {ChangeKind::update, here}});
    }
}

}  // namespace raftbus::sim
