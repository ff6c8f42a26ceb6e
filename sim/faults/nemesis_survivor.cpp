// SPDX-License-Identifier: MPL-2.0
// nemesis_survivor: the majority is lost for good, one node continues alone, and others join it.
#include <algorithm>

#include "actors/replicator/replicator.hpp"
#include "messages/text.hpp"
#include "sim/clients/client_frames.hpp"
#include "sim/faults/nemesis.hpp"
#include "sim/sim_base.hpp"

namespace raftbus::sim {
namespace {

using namespace std::chrono_literals;

constexpr Duration kGrowEvery = 250ms;
constexpr std::size_t kMembersWanted = 3;

}  // namespace

// It has everything that was committed. Nothing is promised of what a survivor lacks, so nothing
// could be judged.
bool Nemesis::may_survive(std::uint32_t node) const {
    const SimNode& machine = cluster_.node(node);
    if (!has_its_own(node) || !machine.alive() || machine.state() == SimNode::State::starting)
        return false;
    const RaftLog& log = machine.replicator().log();
    const LogIndex commit = cluster_.rules().commit();
    return log.commit() == commit && log.durable() >= commit && !log.installing() &&
           log.configurations().in_force().configuration.find(NodeId(node)) &&
           cluster_.node(node).base().sound();
}

// As docs/operations/recovery.md says. An old node may come back, but too few to be a majority
// by their own configuration.
void Nemesis::recover(const Strike& strike, Random& random) {
    Nodes nodes = shuffled(random);
    const auto found = std::ranges::find_if(nodes, [&](auto n) { return may_survive(n); });
    if (recovered_ || repairing_ || found == nodes.end()) return;
    const std::uint32_t survivor = *found;
    recovered_ = true;
    note(strike, to_text(NodeId(survivor)) + " survives");
    nodes.erase(found);
    std::optional<std::uint32_t> returns;
    for (const std::uint32_t node : nodes)
        if (random.below(2) == 0 && may_survive(node) && !returns && is_no_majority(node))
            returns = node;
    nodes.push_back(survivor);
    for (const std::uint32_t node : nodes) {
        if (cluster_.node(node).alive()) cluster_.kill(node);
        if (node != survivor && node != returns && cluster_.born(node)) cluster_.retire(node);
    }
    SimDisk& disk = cluster_.node(survivor).disk();
    disk.set_room(UINT64_MAX);
    disk.fail_sync_after(UINT64_MAX);
    cluster_.recover(survivor);
    restart_later(survivor, Duration(disk.busy_until() - cluster_.now()) + 1ms);
    if (returns) restart_later(*returns, Duration(random.below(strike.lasts.count()) + 1'000));
    grow(ChangeNumber(1'000'000 * (strike.number + 1)));
}

// Alone, by what its log says.
bool Nemesis::is_no_majority(std::uint32_t node) const {
    const Configuration& own =
        cluster_.node(node).replicator().log().configurations().in_force().configuration;
    return std::ranges::all_of(own.voter_sets(),
                               [](const auto& voters) { return voters.size() > 1; });
}

// New nodes join, one after the other.
void Nemesis::grow(ChangeNumber change) {
    after(kGrowEvery, [this, change] {
        const auto leader = cluster_.leader();
        const auto now = cluster_.configuration();
        if (now && now->members.size() >= kMembersWanted) return;
        grow(ChangeNumber(change.value + 1));
        if (!now || now->joint()) return;
        for (std::uint32_t n = 1; n <= cluster_.size(); ++n) {
            if (cluster_.node(n).life() > 0 || now->find(NodeId(n))) continue;
            cluster_.send(
                {*leader, ActorName::gateway}, {*leader, ActorName::replicator},
                ChangeMembers{change, {ChangeKind::add, simulated_member(NodeId(n), true)}});
            return cluster_.join(n);
        }
    });
}

}  // namespace raftbus::sim
