// SPDX-License-Identifier: MPL-2.0
// fence: what election and replicator of one node say to each other. The fence does the work of
// the lock that a Raft in one piece would hold over term, vote and log. Its rules are numbered in
// docs/internals/architecture.md.
#pragma once

#include <optional>
#include <variant>
#include <vector>

#include "base/fields.hpp"
#include "base/types.hpp"
#include "messages/raft/membership.hpp"

namespace raftbus {

// election -> replicator: Asks for the log's status before a vote or a campaign. The replicator
// stops leading and rejects entries of older terms, so that they cannot change the log during the
// decision. A fence may repeat the current term in order to step down in it. At most one fence is
// outstanding.
struct Fence {
    Term term;  // The oldest term that the replicator may still accept.
    // Whether to ignore the node's promise not to vote, because no lease depends on it.
    bool forced = false;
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
// replicator -> election: Answers a Fence with the log's status.
struct Fenced {
    Term term;  // The term of the fence.
    // LogStatus: the fence is in force, and `last` is the last entry of the log. Promised: the
    // fence was refused, because the node has promised a leader not to vote yet.
    std::variant<LogStatus, Promised> outcome;
    RAFTBUS_FIELDS(Fenced, term, outcome);
};
// election -> replicator: Reports that a term is on disk. The replicator may now accept entries in
// that term (design rule 3).
struct TermSaved {
    Term term;  // The stored term is at least this one.
    RAFTBUS_FIELDS(TermSaved, term);
};
// election -> replicator: Reports that this node has won an election. The replicator starts to
// lead, unless a later Fence has arrived (design rule 4).
struct Lead {
    Term term;                 // The term that the node has won.
    bool nearly_full = false;  // Whether the log of one of its voters is nearly full.
    RAFTBUS_FIELDS(Lead, term, nearly_full);
};
// replicator -> election: Reports a message from a higher term. The node enters that term as a
// follower.
struct TermSeen {
    Term term;  // The higher term.
    RAFTBUS_FIELDS(TermSeen, term);
};
// replicator -> election: Reports contact with the leader. It restarts the election timeout, and is
// not sent for every message.
struct LeaderHeard {
    Term term;      // The leader's term.
    NodeId leader;  // The leader's node ID.
    RAFTBUS_FIELDS(LeaderHeard, term, leader);
};
// leader's replicator -> election: Reports that the leader has lost its majority. No majority has
// replied for an election timeout, so the leader steps down (Raft dissertation, section 6.2).
struct QuorumLost {
    Term term;  // The leader's term.
    RAFTBUS_FIELDS(QuorumLost, term);
};

// replicator -> election, bus: Reports a new or newly committed membership. For election it is only
// a hint, because Fenced supplies the membership for each vote.
struct Reconfigured {
    // The log index of the configuration in force, or 0 for the one given at the start.
    LogIndex index;
    Configuration configuration;  // The voters and learners that are in force.
    // The nodes to connect to: the members of every configuration that may still count, and the
    // nodes that are leaving.
    std::vector<Member> peers;
    std::vector<NodeId> removed;  // The nodes to refuse, because their removal is committed.
    LogIndex committed;  // The index of the committed configuration that lists those nodes.
    bool votes = true;   // Whether this node votes in a configuration that may still count.
    RAFTBUS_FIELDS(Reconfigured, index, configuration, peers, removed, committed, votes);
};
// leader's replicator -> election: Tells a leader that was removed to step down. The node is no
// longer a member, and has finished its work.
struct Resign {
    Term term;  // The leader's term.
    RAFTBUS_FIELDS(Resign, term);
};

}  // namespace raftbus
