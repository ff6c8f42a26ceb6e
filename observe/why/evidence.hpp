// SPDX-License-Identifier: MPL-2.0
// evidence: what the nodes of a cluster say of the present, and have in their journals. A value.
//
// Owns: the search in it. Times are those of this machine's steady clock, so the nodes' wall clocks
// do not matter. Must not know: what explains what.
#pragma once

#include <functional>
#include <set>

#include "messages/incident.hpp"
#include "observe/health/look.hpp"

namespace raftbus::observe {

// An incident, with where and when.
struct Clue : Incident {
    NodeId node;
    Moment at;
    std::string text;

    Moment began() const { return at - took; }
};

// The entry of a node's answer to `journal`, which came at that moment. nullopt: its kind is of a
// newer release.
std::optional<Clue> clue_from(NodeId node, const Value& entry, Moment came);

// In each of these incidents a node loses its leader, or its own leadership.
inline constexpr std::initializer_list<Incident::Kind> kLeaderLosses = {
    Incident::leader_disconnected, Incident::leader_silent, Incident::quorum_lost};

struct Evidence {
    using Kinds = std::initializer_list<Incident::Kind>;
    using Test = std::function<bool(const Clue&)>;

    Look before, now;            // a moment apart
    std::set<NodeId> witnesses;  // those whose journals are here
    std::vector<Clue> clues;     // the oldest first

    // Adds a node's answer to `journal`, which came at that moment.
    void add(NodeId node, const Value& journal, Moment came);

    // Finds the newest such clue up to `until`, or null. A `node` of 0 stands for any node.
    const Clue* last(NodeId node, Kinds kinds, Moment until = Moment::max(),
                     const Test& test = {}) const;
    // The oldest that is not before `from`.
    const Clue* first(NodeId node, Kinds kinds, Moment from, const Test& test = {}) const;
    // The node's journal reaches back that far.
    bool witnessed(NodeId node, Moment at) const;
    // A peer had no connection to the node at `from`, and none has made one until `to`.
    bool disconnected(NodeId node, Moment from, Moment to) const;
    // Null if it is not a member.
    const NodeLook* look_of(NodeId node) const;
    // 0 if no node says that it leads.
    NodeId leader() const;
    std::vector<NodeId> voters() const;
};

inline NodeId id_of(const blocking::NodeView& view) {
    return NodeId(static_cast<NodeId::rep>(view.node));
}

}  // namespace raftbus::observe
