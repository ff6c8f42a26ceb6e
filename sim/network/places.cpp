// SPDX-License-Identifier: MPL-2.0
#include "sim/network/places.hpp"

#include <utility>

#include "base/check.hpp"
#include "sim/clients/client_frames.hpp"

namespace raftbus::sim {

Places::Places(std::size_t nodes) : listed_(nodes), known_(nodes) {
    for (std::uint32_t n = 1; n <= nodes; ++n) {
        here_.push_back(simulated_member(NodeId(n), true));
        endpoints_.push_back(parse_reachable(here_.back().peer).value());
    }
}

void Places::move(NodeId node, std::uint64_t place) {
    const std::string host =
        "tcp://place-" + std::to_string(place) + "-" + std::to_string(node.value);
    Member& member = here_[node.value - 1];
    CHECK(member.peer != host + ":7239");
    member.peer = host + ":7239";
    member.client = host + ":7238";
    endpoints_[node.value - 1] = parse_reachable(member.peer).value();
    list(node);
}

void Places::swap(NodeId a, NodeId b) {
    std::swap(here_[a.value - 1].peer, here_[b.value - 1].peer);
    std::swap(here_[a.value - 1].client, here_[b.value - 1].client);
    std::swap(endpoints_[a.value - 1], endpoints_[b.value - 1]);
    list(a);
    list(b);
}

void Places::list(NodeId node) {
    listed_[node.value - 1] = endpoints_;
}

void Places::configured(NodeId node, const std::vector<Member>& peers) {
    for (const Member& peer : peers)
        if (const auto there = parse_reachable(peer.peer)) configure(node, peer.node, *there);
}

void Places::configure(NodeId node, NodeId peer, const Endpoint& endpoint) {
    const auto [places, fresh] = known_[node.value - 1].try_emplace(peer);
    places->second.configure(endpoint);
    const std::vector<Endpoint>& listed = listed_[node.value - 1];
    if (fresh && !listed.empty()) places->second.add(listed[peer.value - 1]);
}

void Places::heard(NodeId node, NodeId peer) {
    const auto known = known_[node.value - 1].find(peer);
    if (known == known_[node.value - 1].end())
        configure(node, peer, endpoint(peer));
    else
        known->second.add(endpoint(peer));
}

bool Places::finds(NodeId node, NodeId peer) const {
    const auto known = known_[node.value - 1].find(peer);
    return known != known_[node.value - 1].end() && known->second.has(endpoint(peer));
}

}  // namespace raftbus::sim
