// SPDX-License-Identifier: MPL-2.0
// cluster_machines: what happens to machines that are down: they lose their data, survive alone, or
// move.
#include "messages/text.hpp"
#include "sim/cluster.hpp"
#include "storage/sole_survivor.hpp"

namespace raftbus::sim {

void Cluster::empty(std::uint32_t node, Term term, LogIndex rejoin_at, std::uint64_t disk) {
    CHECK(!this->node(node).alive());
    note(to_text(NodeId(node)) + " is emptied");
    RaftOptions& options = node_options_[node - 1].raft;
    options.rejoin_at = rejoin_at;
    if (const auto known = configuration()) options.members = known->everybody();
    std::optional<Identity> identity;
    if (options_.identities)
        identity = {.cluster = {},
                    .node = NodeId(node),
                    .members = {},
                    .rejoin_at = rejoin_at,
                    .rejoin_term = term,
                    .disk = disk ? disk : random_.next() | 1};
    this->node(node).empty(term, identity);
    rules_.on_emptied(NodeId(node), term, rejoin_at, identity ? identity->disk : 0);
}

void Cluster::lose_disk(std::uint32_t node) {
    empty(node, Term(), LogIndex());
}

void Cluster::recover(std::uint32_t survivor) {
    note(to_text(NodeId(survivor)) + " becomes the only voter");
    const SoleSurvivor plan = node(survivor).survive_alone(random_.next());
    rules_.on_recovered(NodeId(survivor), plan.term);
}

void Cluster::retire(std::uint32_t node) {
    CHECK(!this->node(node).alive());
    born_[node - 1] = false;
}

void Cluster::move(std::uint32_t node, std::uint64_t place) {
    peering_.places().move(NodeId(node), place);
    moved(node);
}

void Cluster::swap_places(std::uint32_t a, std::uint32_t b) {
    peering_.places().swap(NodeId(a), NodeId(b));
    moved(a);
    moved(b);
}

void Cluster::moved(std::uint32_t node) {
    CHECK(!this->node(node).alive());
    const Member& here = places().at(NodeId(node));
    node_options_[node - 1].gateway.client = here.client;
    node_options_[node - 1].gateway.moved =
        Member{.node = NodeId(node), .peer = here.peer, .client = here.client};
    note(to_text(NodeId(node)) + " is at " + here.peer + " now");
}

}  // namespace raftbus::sim
