// SPDX-License-Identifier: MPL-2.0
#include <algorithm>

#include "sim/faults/families.hpp"
#include "storage/log/format.hpp"

namespace raftbus::sim {
namespace {

// A first start on a full disk leaves no log. Only the file `identity` could then name the owner of
// the directory, and simulated nodes do not check that file.
bool has_log(const SimDisk& disk) {
    return std::ranges::any_of(disk.copy(), [](const auto& file) {
        const auto header = decode_segment_header(file.second);
        return segment_number(file.first) && header && *header;
    });
}

}  // namespace

bool DirectoryFaults::start(const FaultEvent& event, Random& random) {
    if (!state_.all_are_bound(cluster_)) return true;
    if (event.fault == Fault::old_disk) return bring_back(event, random);
    if (event.fault == Fault::lost_disk) lose(event, victim(random), random);
    if (event.fault == Fault::mixed_disks) mix_up(event, random);
    return true;
}

// The peers refuse the node until it has its old directory again, because nobody repairs it here.
// The node must do no harm meanwhile, and at most a minority may be affected.
void DirectoryFaults::lose(const FaultEvent& event, std::uint32_t node, Random& random) {
    if (state_.lost.size() >= (plan_.nodes - 1) / 2 || !cluster_.node(node).alive()) return;
    if (!state_.lost.insert(NodeId(node)).second) return;
    report(event, names({node}));
    cluster_.kill(node);
    keep_copy(node);
    cluster_.node(node).disk().set_room(UINT64_MAX);
    cluster_.lose_disk(node);
    restart_later(node, downtime(event, random));
}

// One node starts on a copy of another's directory, or two nodes swap theirs. The logs must refuse
// to open, and must change nothing.
void DirectoryFaults::mix_up(const FaultEvent& event, Random& random) {
    Nodes nodes = shuffled(random);
    std::erase_if(nodes, [&](std::uint32_t n) { return !is_intact(n); });
    if (nodes.size() < 2) return;
    const std::uint32_t a = nodes[0], b = nodes[1];
    if (!has_log(cluster_.node(a).disk()) || !has_log(cluster_.node(b).disk())) return;
    const bool both = random.below(2) == 0;
    report(event, names({a}) + (both ? " and " : " has a copy of the data of ") + names({b}) +
                      (both ? " have each other's data" : ""));
    const DataDirectory of_a = cluster_.node(a).directory();
    swap_in(event, a, cluster_.node(b).directory(), random);
    if (both) swap_in(event, b, of_a, random);
}

// The peers refuse a directory from before a rebuild, as that of a server which has left. They
// accept a directory that was lost and never replaced.
bool DirectoryFaults::bring_back(const FaultEvent& event, Random& random) {
    Nodes nodes;
    for (const auto& [node, directory] : old_) {
        if (state_.unbound.contains(NodeId(node))) continue;
        if (is_intact(node) || state_.lost.contains(NodeId(node))) nodes.push_back(node);
    }
    if (nodes.empty()) return has(plan_.faults, Fault::lost_disk);
    const std::uint32_t node = nodes[random.below(nodes.size())];
    report(event, names({node}) + " has its old data");
    if (state_.lost.erase(NodeId(node))) {
        own_[node] = old_.extract(node).mapped();
        swap_back(node);
    } else {
        swap_in(event, node, old_.extract(node).mapped(), random);
        uses_old_.insert(node);
    }
    return true;
}

bool DirectoryFaults::is_intact(std::uint32_t node) const {
    return cluster_.born(node) && state_.rebuilding != NodeId(node) && !is_swapped(node) &&
           !state_.lost.contains(NodeId(node));
}

void DirectoryFaults::swap_in(const FaultEvent& event, std::uint32_t node,
                              const DataDirectory& directory, Random& random) {
    kill_if_alive(node);
    own_[node] = cluster_.node(node).directory();
    cluster_.node(node).put_back(directory);
    restart_later(node, downtime(event, random));
    after(event.lasts + Duration(random.below(1'000'000)), [=, this] { swap_back(node); });
}

void DirectoryFaults::swap_back(std::uint32_t node) {
    const auto own = own_.extract(node);
    if (!own) return;
    kill_if_alive(node);
    if (uses_old_.erase(node)) keep_copy(node);  // The copy keeps the promises made meanwhile.
    cluster_.node(node).put_back(own.mapped());
    restart_later(node, Duration(1'000));
}

// A node that has lost its disk is not repaired, but stopped.
void DirectoryFaults::heal(std::uint32_t node) {
    if (has(plan_.faults, Fault::lost_disk) && state_.lost.contains(NodeId(node)))
        kill_if_alive(node);
    swap_back(node);
}

}  // namespace raftbus::sim
