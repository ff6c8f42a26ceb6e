// SPDX-License-Identifier: MPL-2.0
// fence: what election and replicator of one node say to each other. The fence does the work of
// the lock that a Raft in one piece would hold over term, vote and log. Its rules are numbered in
// docs/internals/architecture.md.
#pragma once

#include <optional>
#include <variant>
#include <vector>

#include "messages/fields.hpp"
#include "messages/raft/membership.hpp"
#include "messages/types.hpp"

namespace raftbus {

// election -> replicator: do nothing for terms below this one, stop leading, and report the log
// status. May repeat the term in force, to step down in it. At most one fence is outstanding.
struct Fence {
    Term term;
    bool forced = false;  // No lease depends on the node's promise, so the promise does not apply.
    RAFTBUS_FIELDS(Fence, term, forced);
};

// The fence is in force. Votes are judged, and campaigns begun, on this log status alone.
struct LogStatus {
    EntryId last;                 // the end of the log as accepted, durable or not
    Configuration configuration;  // in force
    // Since the leader of the current term was last heard; nullopt: it was not heard.
    std::optional<Duration> since_leader;
    bool storage_answers = true;  // false: a storage request has waited too long, or a snapshot is
                                  // being installed
    bool removed = false;         // other members say that this node was removed
    bool forgetful = false;       // its data was lost: it does not know what it has promised
    bool diverged = false;        // its state differs from the other nodes', or is damaged
    bool nearly_full = false;     // as in LogRoom
    RAFTBUS_FIELDS(LogStatus, last, configuration, since_leader, storage_answers, removed,
                   forgetful, diverged, nearly_full);
};
// The fence was refused: a lease is promised, or may have been promised before a recent restart.
struct Promised {
    Duration remaining{};
    RAFTBUS_FIELDS(Promised, remaining);
};
// replicator -> election: the fence is in force, or was refused.
struct Fenced {
    Term term;  // echoed
    std::variant<LogStatus, Promised> outcome;
    RAFTBUS_FIELDS(Fenced, term, outcome);
};
// election -> replicator: the stored term is at least this one: take part in it (rule 3, "open").
struct TermSaved {
    Term term;
    RAFTBUS_FIELDS(TermSaved, term);
};
// election -> replicator: this node won `term`. Ignored unless the fence is still at `term` (rule
// 4).
struct Lead {
    Term term;
    bool nearly_full = false;  // the log of one of the nodes that voted for it
    RAFTBUS_FIELDS(Lead, term, nearly_full);
};
// replicator -> election: a message of a higher term arrived.
struct TermSeen {
    Term term;
    RAFTBUS_FIELDS(TermSeen, term);
};
// replicator -> election: the leader of `term` was heard. Not sent for every message.
struct LeaderHeard {
    Term term;
    NodeId leader;
    RAFTBUS_FIELDS(LeaderHeard, term, leader);
};
// replicator -> election: this leader has not heard from a quorum for an election timeout (Diss.
// §6.2).
struct QuorumLost {
    Term term;
    RAFTBUS_FIELDS(QuorumLost, term);
};

// replicator -> election, bus: another configuration is in force, or was committed. To election it
// is a hint, since votes are judged under the fence.
struct Reconfigured {
    LogIndex index;               // of the configuration in force; 0: the one given at start
    Configuration configuration;  // in force
    std::vector<Member> peers;    // to connect to: the members of every configuration that may yet
                                  // count, and those that are leaving
    std::vector<NodeId> removed;  // to refuse: their removal is committed
    LogIndex committed;           // index of the configuration that says so
    bool votes = true;            // this node votes in a configuration that may yet count
    RAFTBUS_FIELDS(Reconfigured, index, configuration, peers, removed, committed, votes);
};
// replicator -> election: this leader is no longer a member, and has nothing left to do.
struct Resign {
    Term term;
    RAFTBUS_FIELDS(Resign, term);
};

}  // namespace raftbus
