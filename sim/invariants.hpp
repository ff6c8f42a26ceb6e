// SPDX-License-Identifier: MPL-2.0
// invariants: rules that always hold for a node. The simulator checks them after every step;
// nothing here runs in production.
//
// Owns: the rules for one node. State rules are about one moment, step rules compare a node before
// and after a step. (The rules for all nodes over time, Raft Figure 3, are in
// sim/checkers/cluster_rules.) Must not know: what caused a step.
#pragma once

#include <optional>
#include <string>

#include "messages/local/local.hpp"
#include "storage/log/log.hpp"

namespace raftbus {

class Election;
class Gateway;
class KvState;
class LogTail;
class Replicator;

// Election, replicator and disk of one node at one moment.
struct NodeView {
    NodeId node;
    // election
    Term term;
    NodeId vote;
    RoleName role = RoleName::follower;
    // replicator
    Term fence, saved;
    bool leads = false;
    EntryId last;
    LogIndex durable, commit, matched;
    const LogTail* tail = nullptr;  // as it is now
    // disk, as storage has acknowledged it
    HardState stored;
    EntryId stored_last;
};

NodeView view_of(NodeId node, const Election& election, const Replicator& replicator,
                 const HardState& stored, EntryId stored_last);

// The rule that is broken, in words; nullopt if all hold.
using Broken = std::optional<std::string>;
// Prefixes a broken rule with its node: "n1: the term fell".
std::string named(NodeId node, std::string_view rule);

// The state rules.
Broken check_state(const NodeView& node);
// The step rules, for a step during which the process was not restarted.
Broken check_step(const NodeView& before, const NodeView& after);
// The state rules for the gateway.
Broken check_gateway(NodeId node, const Gateway& gateway);
// The state rules for the state machine, whose state this is.
Broken check_state_machine(NodeId node, const KvState& state);
// The state rules for the storage actor, whose log this is.
Broken check_storage(NodeId node, const Log& log, const KvState& state);

}  // namespace raftbus
