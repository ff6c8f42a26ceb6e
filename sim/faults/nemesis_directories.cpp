// SPDX-License-Identifier: MPL-2.0
// nemesis_directories: nodes that start with other data directories than their own: empty ones,
// other nodes', and those that they had before they were rebuilt.
#include <algorithm>

#include "actors/replicator/replicator.hpp"
#include "messages/text.hpp"
#include "sim/faults/nemesis.hpp"
#include "storage/log/format.hpp"

namespace raftbus::sim {
namespace {

bool known_by_their_disks(const Configuration& now) {
    return now.formed && !now.joint() &&
           std::ranges::all_of(now.members, [](const Member& member) { return member.disk != 0; });
}

// A first start on a full disk leaves none. Only its file `identity` says whose such a directory
// is, if even that was written, and simulated nodes do not look at it.
bool has_log(SimDisk& disk) {
    return std::ranges::any_of(disk.copy(), [](const auto& file) {
        const auto header = decode_segment_header(file.second);
        return segment_number(file.first) && header && *header;
    });
}

}  // namespace

// Before its members are bound to their disks, a cluster takes the loss of one for a first start,
// and a node whose log does not say yet that it is bound votes for nobody.
bool Nemesis::all_are_bound() {
    if (bound_) return true;  // for good: a new or rebuilt node is bound when it first answers
    for (std::uint32_t n = 1; n <= cluster_.size(); ++n) {
        if (!cluster_.born(n)) continue;
        const SimNode& node = cluster_.node(n);
        if (!node.runs()) return false;
        const RaftLog& log = node.replicator().log();
        const auto& [index, configuration] = log.committed_configuration();
        if (index > log.durable() || !known_by_their_disks(configuration)) return false;
    }
    return bound_ = true;
}

// The others refuse it until its old directory is found, or an operator runs `raftbus repair`,
// which does not happen here: it is of no use, but must do no harm. So at most a minority is hit.
void Nemesis::lose_disk(const Strike& strike, std::uint32_t node, Random& random) {
    if (!all_are_bound() || rotten_.contains(NodeId(node))) return;
    if (rotten_.size() >= (plan_.nodes - 1) / 2 || !cluster_.node(node).alive()) return;
    note(strike, to_text(NodeId(node)));
    rotten_.insert(NodeId(node));
    cluster_.kill(node);
    old_[node] = cluster_.node(node).directory();
    cluster_.node(node).disk().set_room(UINT64_MAX);
    cluster_.lose_disk(node);
    restart_later(node, Duration(random.below(strike.lasts.count()) + 1'000));
}

// Somebody mixes up the directories: a node starts on a copy of another's, or two start on each
// other's. Their logs refuse that, and change nothing. Later they get their own back.
void Nemesis::mix_up(const Strike& strike, Random& random) {
    if (!all_are_bound()) return;
    Nodes nodes = shuffled(random);
    std::erase_if(nodes, [&](std::uint32_t n) { return !has_its_own(n); });
    if (nodes.size() < 2) return;
    const std::uint32_t a = nodes[0], b = nodes[1];
    for (const std::uint32_t node : {a, b})
        if (!has_log(cluster_.node(node).disk())) return;
    const bool both = random.below(2) == 0;
    note(strike, to_text(NodeId(a)) + (both ? " and " : " has a copy of the data of ") +
                     to_text(NodeId(b)) + (both ? " have each other's data" : ""));
    const DataDirectory of_a = cluster_.node(a).directory();
    give(a, cluster_.node(b).directory(), strike, random);
    if (both) give(b, of_a, strike, random);
}

// For the others a directory from before a repair is another server, which has left: they refuse
// it. A directory that was lost, and not replaced, is the one that they know.
void Nemesis::bring_back(const Strike& strike, Random& random) {
    if (!all_are_bound()) return;
    std::vector<std::uint32_t> nodes;
    for (const auto& [node, directory] : old_)
        if (has_its_own(node) || rotten_.contains(NodeId(node))) nodes.push_back(node);
    if (nodes.empty() && !has(plan_.faults, Fault::lost_disk)) return repair(strike, random);
    if (nodes.empty()) return;
    const std::uint32_t node = nodes[random.below(nodes.size())];
    note(strike, to_text(NodeId(node)) + " has its old data");
    if (!rotten_.erase(NodeId(node))) {
        give(node, old_.extract(node).mapped(), strike, random);
        uses_old_.insert(node);
        return;
    }
    own_[node] = old_.extract(node).mapped();
    give_back(node);
}

bool Nemesis::has_its_own(std::uint32_t node) const {
    return cluster_.born(node) && repairing_ != NodeId(node) && !own_.contains(node) &&
           !rotten_.contains(NodeId(node));
}

// For some time.
void Nemesis::give(std::uint32_t node, const DataDirectory& directory, const Strike& strike,
                   Random& random) {
    SimNode& machine = cluster_.node(node);
    if (machine.alive()) cluster_.kill(node);
    own_[node] = machine.directory();
    machine.put_back(directory);
    restart_later(node, Duration(random.below(strike.lasts.count()) + 1'000));
    after(strike.lasts + Duration(random.below(1'000'000)), [this, node] { give_back(node); });
}

void Nemesis::give_back(std::uint32_t node) {
    const auto own = own_.extract(node);
    if (!own) return;
    if (cluster_.node(node).alive()) cluster_.kill(node);
    // With what it has promised meanwhile.
    if (uses_old_.erase(node)) old_[node] = cluster_.node(node).directory();
    cluster_.node(node).put_back(own.mapped());
    restart_later(node, Duration(1'000));
}

}  // namespace raftbus::sim
