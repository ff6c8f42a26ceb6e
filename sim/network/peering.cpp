// SPDX-License-Identifier: MPL-2.0
#include "sim/network/peering.hpp"

#include <ranges>
#include <utility>

namespace raftbus::sim {
namespace {

// Messages are judged when they are sent, so none of an older process comes after a newer one's.
constexpr Duration kTakeover{0};

}  // namespace

void Peering::begin(NodeId node, std::uint64_t life, const RaftOptions& options) {
    places_.begin(node);
    std::vector<NodeId> peers;
    for (const Member& member : options.members)
        if (member.node != node) peers.push_back(member.node);
    const PeerAdmission::Self self{
        .node = node, .life = life, .speaks = options.versions, .waits = options.disk != 0};
    const Preamble preamble{.version = options.versions.newest,
                            .from = node,
                            .life = life,
                            .endpoint = places_.at(node).peer,
                            .oldest = options.versions.oldest,
                            .disk = options.disk};
    buses_[node.value - 1].emplace(Bus{PeerAdmission(self, std::move(peers), kTakeover), preamble});
}

void Peering::follow(NodeId node, const Reconfigured& reconfigured) {
    Bus& bus = this->bus(node);
    places_.configured(node, reconfigured.peers);
    bus.peers.clear();
    for (const Member& peer : reconfigured.peers) bus.peers.insert(peer.node);
    bus.admission.follow(std::ranges::to<std::vector>(bus.peers), reconfigured.removed,
                         reconfigured.index, reconfigured.committed, reconfigured.configuration);
    if (reconfigured.index == reconfigured.committed)
        bus.admission.require(reconfigured.configuration.version);
    bus.preamble.configured = reconfigured.index;
    bus.preamble.formed = bus.admission.formed();
}

bool Peering::wants(NodeId node, NodeId peer) const {
    const Bus& bus = this->bus(node);
    return bus.peers.contains(peer) || bus.admission.provisional().contains(peer);
}

PeerAdmission::Verdict Peering::judge(NodeId node, NodeId peer, Moment now) {
    Preamble& preamble = bus(peer).preamble;
    preamble.to = node;
    return bus(node).admission.judge(preamble, now);
}

bool Peering::hear(NodeId node, NodeId peer) {
    const std::uint64_t process = bus(peer).preamble.life;
    if (std::exchange(bus(node).heard[peer], process) == process) return false;
    const bool found = reaches(node, peer);
    places_.heard(node, peer);
    return !found;
}

}  // namespace raftbus::sim
