// SPDX-License-Identifier: MPL-2.0
// raft: what nodes say to each other. The nouns are those of Raft's Figure 2 and of the
// dissertation.
//
// Owns: the messages between nodes. Requests of Raft itself carry the term that their sender works
// in, and a reply echoes the term of its request, so that a late reply is recognised and dropped.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "messages/fields.hpp"
#include "messages/raft/batch.hpp"
#include "messages/raft/membership.hpp"
#include "messages/types.hpp"

namespace raftbus {

// ---- to elections

// election -> peer's election: "Would you vote for me in `term`?" Changes nothing at the receiver
// (Diss. §9.6).
struct PreVote {
    Term term;     // the term that the sender would campaign in
    EntryId last;  // the end of its log
    RAFTBUS_FIELDS(PreVote, term, last);
};
// election -> peer's election: whether it would. Promises nothing.
struct PreVoteReply {
    Term term;  // echoed
    bool granted = false;
    Term current;            // the answering node's term
    std::uint64_t disk = 0;  // the id of its data directory
    RAFTBUS_FIELDS(PreVoteReply, term, granted, current, disk);
};

// election -> peer's election: "I campaign in `term`: vote for me" (Raft §5.2). Sent only when the
// candidate's vote for itself is durable.
struct RequestVote {
    Term term;
    EntryId last;  // the end of the candidate's log, as its replicator reported it under the fence
    bool forced = false;  // An operator or a leader has asked for the election.
    // The leader of the previous term has given up its lease, so promises do not delay the vote.
    bool handover = false;
    RAFTBUS_FIELDS(RequestVote, term, last, forced, handover);
};
// election -> peer's election: the vote, or a refusal.
struct RequestVoteReply {
    Term term;                 // echoed
    bool granted = false;      // durable before it was sent
    Term current;              // the answering node's term
    std::uint64_t disk = 0;    // the id of its data directory
    bool nearly_full = false;  // as in LogRoom
    RAFTBUS_FIELDS(RequestVoteReply, term, granted, current, disk, nearly_full);
};

// leader's replicator -> peer's election: campaign at once (Diss. §3.10).
struct TimeoutNow {
    Term term;
    RAFTBUS_FIELDS(TimeoutNow, term);
};

// gateway -> any node's election: an operator wants that node to lead.
struct Campaign {
    NodeId leader = {};     // The leader that the sender knows; 0 if it knows none.
    bool new_term = false;  // A node that leads already campaigns for the next term.
    // Set in a repetition: the receiver ignores it if a later term has begun since.
    std::optional<Term> repeated_in = {};
    RAFTBUS_FIELDS(Campaign, leader, new_term, repeated_in);
};
// election -> gateway: it tries to, or leads already.
struct CampaignReply {
    Term term;             // the node's term when it was asked
    bool leading = false;  // it leads already, so there is nothing to do
    RAFTBUS_FIELDS(CampaignReply, term, leading);
};

// ---- to replicators

// leader's replicator -> peer's replicator: entries after `previous`, possibly none (Raft §5.3).
struct AppendEntries {
    Term term;
    EntryId previous;            // the entry before the first batch
    LogIndex commit;             // the leader's commit index
    std::vector<Batch> batches;  // one whose body was sent in pieces comes alone, and without it
    RAFTBUS_FIELDS(AppendEntries, term, previous, commit, batches);
};

// The log matches the leader's up to this index, and is durable up to it.
struct Matched {
    LogIndex index;
    RAFTBUS_FIELDS(Matched, index);
};
// `previous` is not in this log.
struct Conflict {
    LogIndex rejected;  // the `previous.index` that was refused, to tell old refusals from new
    EntryId hint;  // the last entry at or below it that may match: one term is skipped at a time
    RAFTBUS_FIELDS(Conflict, rejected, hint);
};
// replicator -> leader's replicator: the log matches, or does not.
struct AppendEntriesReply {
    Term term;  // echoed
    std::variant<Matched, Conflict> outcome;
    std::uint64_t disk = 0;                  // the id of the answering node's data directory
    bool nearly_full = false;                // as in LogRoom
    std::optional<std::uint64_t> room = {};  // likewise; older releases send none
    RAFTBUS_FIELDS(AppendEntriesReply, term, outcome, disk, nearly_full, room);
};

// leader's replicator -> peer's replicator: "I still lead." Carries no entries, so that it never
// waits behind any (Raft §5.2, Diss. §6.4).
struct Heartbeat {
    Term term;
    LogIndex commit;  // not above what this peer is known to have matched
    Round round;
    bool room_wanted = false;  // the leader refuses writes for lack of space: free what is possible
    RAFTBUS_FIELDS(Heartbeat, term, commit, round, room_wanted);
};
// replicator -> leader's replicator: "I follow you", and how this node is.
struct HeartbeatReply {
    Term term;    // echoed
    Round round;  // echoed
    // How far the follower's log is known to match the leader's, durable or not: tells lost appends
    // from slow ones. The log may hold more, from before a restart, which would hide a loss.
    LogIndex last;
    LogIndex matched;            // as in Matched, repeated in case that was lost
    std::uint32_t priority = 0;  // of this node as a leader; 0: it should not lead now
    std::uint64_t disk = 0;      // the id of its data directory
    // The follower's state is damaged: it needs a snapshot that reaches at least this index; 0: it
    // needs none. Leaders of older releases ignore this.
    LogIndex state_wanted = {};
    // The node votes for nobody for this long from now on; 0 if it makes no such promise.
    Duration promised{};
    bool overloaded = false;                 // as in Applied
    bool nearly_full = false;                // as in LogRoom
    std::optional<std::uint64_t> room = {};  // likewise; older releases send none
    // The node's bound on its clock drift, in percent. It accompanies only a promise that survives
    // a restart, which older releases do not make.
    std::optional<std::uint64_t> drift = {};
    RAFTBUS_FIELDS(HeartbeatReply, term, round, last, matched, priority, disk, state_wanted,
                   promised, overloaded, nearly_full, room, drift);
};

// replicator -> peer's replicator: "Your term is over." The answer to a leader of an older term.
struct NewerTerm {
    Term term;  // the answering node's term
    RAFTBUS_FIELDS(NewerTerm, term);
};

// Names a snapshot. Two of the same state may differ in their bytes, so each has its own id.
struct SnapshotName {
    EntryId last;            // the newest entry that it covers
    std::uint64_t id = 0;    // drawn by the node that made it
    std::uint64_t size = 0;  // in bytes
    RAFTBUS_FIELDS(SnapshotName, last, id, size);
};

// leader's replicator -> peer's replicator: a piece of a snapshot, since the peer's next entry is
// no longer in the leader's log (Raft §7), or its state is damaged.
struct InstallSnapshot {
    Term term;
    SnapshotName snapshot;
    std::uint64_t offset = 0;
    std::uint32_t crc = 0;  // CRC32C of the bytes
    SharedBytes bytes;
    RAFTBUS_FIELDS(InstallSnapshot, term, snapshot, offset, crc, bytes);
};
// replicator -> leader's replicator: how much of the snapshot has arrived, or that it is installed.
struct InstallSnapshotReply {
    Term term;                   // echoed
    SnapshotName snapshot;       // echoed
    std::uint64_t received = 0;  // bytes from its beginning, without gaps
    bool installed = false;      // the state includes it, or did not need it
    bool declined = false;       // the node has no room for the snapshot, or could not install it
    RAFTBUS_FIELDS(InstallSnapshotReply, term, snapshot, received, installed, declined);
};

// leader's replicator, gateway -> peer's replicator: a piece of a huge body, ahead of the
// AppendEntries or Propose that names it.
struct BodyPiece {
    Term term;
    BodyName name;
    std::uint64_t size = 0;  // of the whole body
    std::uint64_t offset = 0;
    SharedBytes bytes;
    RAFTBUS_FIELDS(BodyPiece, term, name, size, offset, bytes);
};
// replicator -> the sender of the pieces: how much of the body has arrived. Promises nothing.
struct BodyPieceReply {
    Term term;                   // echoed
    BodyName name;               // echoed
    std::uint64_t received = 0;  // bytes from its beginning, without gaps
    bool ready = false;          // for the message that names it
    RAFTBUS_FIELDS(BodyPieceReply, term, name, received, ready);
};

// election -> leader's replicator: hand leadership to `target`; 0: to the best successor.
struct TransferLeadership {
    NodeId target;
    RAFTBUS_FIELDS(TransferLeadership, target);
};

// ---- gateway to gateway

// gateway -> peer's gateway: where this node's clients and tracers connect. Sent to every peer when
// its connection comes up.
struct Introduction {
    std::string client;     // ZeroMQ endpoint
    std::string trace;      // ZeroMQ endpoint; empty: none
    std::string etcd = {};  // The URL of the etcd port; empty if the port is off.
    RAFTBUS_FIELDS(Introduction, client, trace, etcd);
};

// ---- gateway to the leader's replicator, and back

// gateway -> leader's replicator: append this body to the log, in this term or never: once the
// gateway has seen an entry of a later term applied, it knows that the proposal is not in the log
// and never will be.
struct Propose {
    Term term;
    ProposalNumber proposal;
    std::uint32_t count = 0;     // commands in the body
    std::uint32_t body_crc = 0;  // CRC32C of the body
    SharedBytes body;            // empty: it was sent in pieces
    RAFTBUS_FIELDS(Propose, term, proposal, count, body_crc, body);
};

enum class Refusal : std::uint8_t {
    not_leader,    // this node does not lead in that term, or no longer
    transferring,  // leadership is being handed over: ask again in a moment
    busy,          // too much is waiting to be committed
    no_space,      // the disk is full
    unsupported,   // the cluster is not configured for it
    invalid,       // the request itself is wrong
    body_missing,  // its pieces are no longer here: propose it again
};

// replicator -> gateway: the proposal was certainly not appended.
struct ProposeRefused {
    ProposalNumber proposal;
    Refusal why = Refusal::not_leader;
    RAFTBUS_FIELDS(ProposeRefused, proposal, why);
};

enum class ReadMode : std::uint8_t {
    confirm,  // a round of heartbeats shows that no other node leads (Raft §8, Diss. §6.4)
    lease,    // the leader's lease shows it (Diss. §6.4.1)
};
// gateway -> leader's replicator: "Which index must be applied before a read that starts now may be
// answered?"
struct ReadIndex {
    ReadNumber read;
    ReadMode mode = ReadMode::confirm;
    RAFTBUS_FIELDS(ReadIndex, read, mode);
};
// leader's replicator -> gateway: this one.
struct ReadIndexReply {
    ReadNumber read;
    LogIndex index;
    Term term;                        // of the leader that confirmed
    std::uint64_t round_trip_us = 0;  // how long the confirmation took
    RAFTBUS_FIELDS(ReadIndexReply, read, index, term, round_trip_us);
};
// replicator -> gateway: no index; `why` says whether to ask another node, or later.
struct ReadRefused {
    ReadNumber read;
    Refusal why = Refusal::not_leader;
    RAFTBUS_FIELDS(ReadRefused, read, why);
};

// gateway -> leader's replicator: change the membership. Succeeds if nothing needs to change, so it
// may be repeated.
struct ChangeMembers {
    ChangeNumber change;
    MemberChange wanted;
    std::string by = {};  // the client's name, for the audit; may be empty
    RAFTBUS_FIELDS(ChangeMembers, change, wanted, by);
};
// leader's replicator -> gateway: the membership is as wanted, and committed.
struct MembersChanged {
    ChangeNumber change;
    std::vector<Member> members;
    LogIndex since;  // incarnate: the new incarnation's first index
    RAFTBUS_FIELDS(MembersChanged, change, members, since);
};
// replicator -> gateway: this request did not begin the change. An earlier one may have.
struct ChangeRefused {
    ChangeNumber change;
    Refusal why = Refusal::not_leader;
    std::string message;  // the reason, for the client
    RAFTBUS_FIELDS(ChangeRefused, change, why, message);
};

// ---- digests of the state, which is equal on all nodes at equal index

// leader's replicator -> peer's state machine: "My state had this digest when `index` was applied."
// What is applied is committed, so this stays true under any leader, and passes no fence.
struct CompareDigest {
    Term term;  // the leader's
    LogIndex index;
    std::uint64_t digest = 0;
    RAFTBUS_FIELDS(CompareDigest, term, index, digest);
};
// state machine -> leader's replicator: the digest of this node's state at that index. Sent only if
// it is known.
struct CompareDigestReply {
    Term term;  // echoed
    LogIndex index;
    std::uint64_t digest = 0;
    bool diverged = false;  // a verdict says that this state is wrong
    RAFTBUS_FIELDS(CompareDigestReply, term, index, digest, diverged);
};
// leader's replicator -> state machine, a peer's or its own: this digest is the right one. Sent to
// those that have another one, or that were told so before.
struct DigestVerdict {
    LogIndex index;
    std::uint64_t expected = 0;
    bool by_majority = false;  // false: no majority agrees, so the leader's digest counts
    RAFTBUS_FIELDS(DigestVerdict, index, expected, by_majority);
};

}  // namespace raftbus
