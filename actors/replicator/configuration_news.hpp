// SPDX-License-Identifier: MPL-2.0
// configuration_news: tells the other actors of this node, and its bus, what they have to know
// about the configurations in the log.
//
// Owns: what each of them was told last, so that nothing is said twice. Must not know: terms, roles
// beyond whom this node exchanges entries with.
// Sends: Reconfigured (election, bus); ClusterChanged (gateway).
#pragma once

#include <map>
#include <optional>
#include <vector>

#include "actors/context.hpp"
#include "actors/replicator/leader/peer_progress.hpp"
#include "actors/replicator/raft_log.hpp"

namespace raftbus {

class ConfigurationNews {
public:
    // With whom this node exchanges entries at the moment.
    struct Partners {
        const std::map<NodeId, PeerProgress>* peers;  // of a leader; null: this node follows
        NodeId leader;                                // that is followed; 0: none known
        bool contain(NodeId node) const { return peers ? peers->contains(node) : node == leader; }
    };

    // Both outlive it.
    ConfigurationNews(Context& context, const RaftLog& log) : context_(context), log_(log) {}

    // At the start and after every burst. Does nothing unless a configuration or the partners have
    // changed.
    void tell(const Partners& partners);
    // Other members say that this node was removed.
    void removed();

private:
    // What election's news depends on. It starts with the configuration that the node was first
    // started with, which has index 0.
    struct Configured {
        EntryId in_force;
        LogIndex committed;
        bool operator==(const Configured&) const = default;
        RAFTBUS_STATE(in_force, committed);
    };
    // What the bus's news depends on.
    struct Known {
        Configured configured;
        std::size_t peers = 0;
        NodeId leader;
        bool operator==(const Known&) const = default;
        RAFTBUS_STATE(configured, peers, leader);
    };

    Reconfigured news() const;
    std::vector<Member> connections(const Partners& partners) const;
    void tell_gateway();

    Context& context_;
    const RaftLog& log_;
    bool removed_ = false;
    Configured election_told_;
    ClusterChanged gateway_told_;
    std::optional<Known> bus_told_;
    std::vector<Member> connections_;  // that the bus was asked for
    RAFTBUS_STATE(removed_, election_told_, gateway_told_, bus_told_, connections_);
};

}  // namespace raftbus
