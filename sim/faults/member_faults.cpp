// SPDX-License-Identifier: MPL-2.0
#include <algorithm>

#include "actors/replicator/replicator.hpp"
#include "sim/clients/client_frames.hpp"
#include "sim/faults/families.hpp"

namespace raftbus::sim {

// Some changes reach a leader that has just been elected, and some a leader that is isolated during
// the change. A node to add starts a moment later, even if the change fails.
void MemberFaults::start(const FaultEvent& event, Random& random) {
    const auto leader = cluster_.leader();
    if (!leader) return;
    const ChangeNumber number(event.number + 1);
    if (event.fault == Fault::restore) {
        // The sessions, watches and revisions of all clients now belong to an earlier incarnation.
        report(event, "another incarnation");
        MemberChange change{.kind = ChangeKind::incarnate};
        change.incarnation = 1 + random.below(1'000'000);
        change.above = LogIndex(random.below(2) == 0 ? 0 : cluster_.rules().commit().value + 100);
        return cluster_.change_members({number, change});
    }
    const ChangeMembers request{number, draw_change(*cluster_.configuration(), random)};
    const std::uint32_t node = request.wanted.member.node.value;
    if (request.wanted.kind == ChangeKind::demote) {
        if (directories_.is_swapped(node)) return;
        state_.unbound.insert(NodeId(node));
    }
    constexpr const char* kVerbs[] = {"add ", "remove ", "promote ", "demote "};
    report(event, kVerbs[static_cast<std::size_t>(request.wanted.kind)] + names({node}));
    if (request.wanted.kind == ChangeKind::add)
        after(Duration(random.below(500'000)), [=, this] { cluster_.join(node); });

    const Nodes nodes = shuffled(random);
    const auto from = std::ranges::find_if(nodes, [&](auto n) { return cluster_.node(n).runs(); });
    if (from == nodes.end()) return;
    const std::uint64_t variant = random.below(8);
    if (variant < 2 && has(plan_.faults, Fault::elect)) {
        constexpr int kTries = 5'000;
        cluster_.campaign(NodeId(*from));
        return send_to_next_leader(cluster_.node(*leader).replicator().fence(), request, kTries);
    }
    cluster_.send({NodeId(*from), ActorName::gateway}, {*leader, ActorName::replicator}, request);
    if (variant < 5 && has(plan_.faults, Fault::partition))
        isolate_soon(leader->value, event.lasts, random);
}

// Sends the request as soon as a newer term has a leader, before that leader has committed
// anything.
void MemberFaults::send_to_next_leader(Term old, const ChangeMembers& request, int tries) {
    const auto leader = cluster_.leader();
    if (leader && cluster_.node(*leader).replicator().fence() > old)
        return cluster_.change_members(request);
    if (tries > 0) after(100us, [=, this] { send_to_next_leader(old, request, tries - 1); });
}

MemberChange MemberFaults::draw_change(const Configuration& now, Random& random) const {
    std::vector<NodeId> spares, learners;
    for (std::uint32_t n = 1; n <= cluster_.size(); ++n)
        if (cluster_.node(n).life() == 0 && !now.was_removed(NodeId(n)) && !now.find(NodeId(n)))
            spares.push_back(NodeId(n));
    for (const Member& member : now.members)
        if (!member.voter) learners.push_back(member.node);
    const std::uint64_t drawn = random.below(10);
    if (!learners.empty() && drawn < 2)
        return {ChangeKind::promote, {learners[random.below(learners.size())]}};
    if (!spares.empty() && drawn < 7)
        return {ChangeKind::add, simulated_member(spares.front(), random.below(4) != 0)};
    if (drawn == 9) {
        const std::vector<NodeId> voters = now.voters();
        const bool again = random.below(2) == 0;
        return {ChangeKind::demote, {voters[random.below(voters.size())], again}};
    }
    return {ChangeKind::remove, {now.members[random.below(now.members.size())].node}};
}

void MemberFaults::heal() {
    if (const auto now = cluster_.configuration())
        for (const Member& member : now->members) cluster_.join(member.node.value);
}

// One node or all nodes move, or two nodes swap their addresses. They restart with other command
// lines, and know of each other only what their logs and command lines contain.
void AddressFaults::start(const FaultEvent& event, Random& random) {
    const auto unborn = [&](std::uint32_t n) { return !cluster_.born(n); };
    Nodes nodes = shuffled(random);
    std::erase_if(nodes, unborn);
    const std::uint64_t variant = random.below(4);
    const bool swap = variant == 0 && nodes.size() > 1;
    if (swap) nodes.resize(2);
    if (variant > 1) nodes = {victim(random)};
    if (std::ranges::all_of(nodes, unborn)) return;
    report(event, names(nodes) + (swap ? " take each other's place" : " come back elsewhere"));
    for (const std::uint32_t node : nodes) kill_if_alive(node);
    if (swap) cluster_.swap_places(nodes[0], nodes[1]);
    for (const std::uint32_t node : nodes) {
        if (!swap) cluster_.move(node, event.number);
        restart_later(node, downtime(event, random));
    }
}

// A node announces its new address to the leader. If the leader joined while the node was away, the
// two cannot find each other, and an operator has to run `raftbus members update`.
void AddressFaults::heal() {
    const auto now = cluster_.configuration();
    if (!now) return;
    for (const Member& member : now->members) {
        const SimNode& node = cluster_.node(member.node);
        const Member& here = cluster_.places().at(member.node);
        if (node.runs() && member.peer != here.peer &&
            !node.configuration().find(*cluster_.leader()))
            cluster_.change_members({ChangeNumber(1), {ChangeKind::update, here}});
    }
}

}  // namespace raftbus::sim
