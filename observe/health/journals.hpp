// SPDX-License-Identifier: MPL-2.0
// journals: the incidents that the nodes of a cluster remember. A value.
//
// Owns: the search in them. Times are those of this machine's steady clock, so the nodes' wall
// clocks do not matter. Must not know: what explains what.
#pragma once

#include <functional>
#include <set>

#include "base/value.hpp"
#include "messages/incident.hpp"

namespace raftbus::observe {

// An incident, with where and when.
struct Clue : Incident {
    NodeId node;
    Moment at;
    std::string text;

    Moment began() const { return at - took; }
};

// In each of these incidents a node loses its leader, or its own leadership.
inline constexpr std::initializer_list<Incident::Kind> kLeaderLosses = {
    Incident::leader_disconnected, Incident::leader_silent, Incident::quorum_lost};

struct Journals {
    using Kinds = std::initializer_list<Incident::Kind>;
    using Test = std::function<bool(const Clue&)>;

    std::set<NodeId> witnesses;  // those whose journals are here
    std::vector<Clue> clues;     // the oldest first
    Moment read_at;              // when the last of the journals came; 0 if none was asked for
    bool hides_keys = false;  // Findings must contain no key, no sender, and no client's message.
    // The revisions of the overdue locks that StaleLockCheck has confirmed.
    std::set<std::uint64_t> stale_locks = {};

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
};

}  // namespace raftbus::observe
