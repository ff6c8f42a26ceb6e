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

#include "base/fields.hpp"
#include "base/types.hpp"
#include "messages/raft/alarms.hpp"
#include "messages/raft/batch.hpp"
#include "messages/raft/membership.hpp"

namespace raftbus {

// ---- to elections

// The reason why a node refuses a vote or a pre-vote. It serves only traces: no node acts on it.
enum class VoteRefusal : std::uint8_t {
    none,           // The vote is granted, or the sender's release reports no reasons.
    stale_term,     // The voter is past the requested term, or for a pre-vote already in it.
    has_leader,     // The voter leads, or has heard a leader within the election timeout.
    already_voted,  // The voter has voted for another node in this term.
    stale_log,      // The voter's log is more up to date than the candidate's.
    leader_lease,   // The voter has promised a leader not to vote yet.
    rebuilding,     // The voter's data is new or was lost, so it cannot compare logs.
};

// election -> peer's election: Asks whether a vote would be granted. A node sends it after its
// election timeout, and becomes a candidate only if a majority agrees. The receiver changes neither
// its term nor its vote, so a node that was cut off cannot depose a working leader (Raft
// dissertation, section 9.6).
struct PreVote {
    Term term;     // The term in which the sender would campaign.
    EntryId last;  // The index and term of the sender's last entry (lastLogIndex, lastLogTerm).
    RAFTBUS_FIELDS(PreVote, term, last);
};
// election -> peer's election: Tells whether the vote would be granted. It is not a promise. A node
// refuses while it hears a leader, or if its own log is more up to date.
struct PreVoteReply {
    Term term;             // The term of the request, which identifies a late reply.
    bool granted = false;  // Whether the sender would vote for the receiver (voteGranted).
    Term current;          // The sender's current term.
    // The ID of the sender's data directory, which reveals a replaced disk.
    std::uint64_t disk = 0;
    // The reason for a refusal: stale-term, has-leader, stale-log (the receiver's log is behind),
    // leader-lease, or rebuilding (the sender's data is new or was lost).
    VoteRefusal why = VoteRefusal::none;
    RAFTBUS_FIELDS(PreVoteReply, term, granted, current, disk, why);
    std::size_t fields_in_use() const { return why == VoteRefusal::none ? 4 : 5; }
};

// candidate's election -> peer's election: Asks for a vote in an election. The candidate sends it
// once its new term and its vote for itself are on disk (Raft paper, section 5.2).
struct RequestVote {
    Term term;     // The candidate's term.
    EntryId last;  // The index and term of the candidate's last entry (lastLogIndex, lastLogTerm).
    bool forced = false;  // Whether an operator or the leader has asked for this election.
    // Whether the previous leader has given up its lease, so that voters need not wait for its end.
    bool handover = false;
    RAFTBUS_FIELDS(RequestVote, term, last, forced, handover);
};
// election -> candidate's election: Grants or refuses a vote. A node grants one vote per term, and
// only to a candidate whose log is at least as up to date as its own (Raft paper, section 5.4.1).
struct RequestVoteReply {
    Term term;  // The term of the request, which identifies a late reply.
    // Whether the candidate has the vote (voteGranted). A granted vote is already on disk.
    bool granted = false;
    Term current;  // The sender's current term.
    // The ID of the sender's data directory, which reveals a replaced disk.
    std::uint64_t disk = 0;
    bool nearly_full = false;  // Whether the sender's log is nearly full, as in LogRoom.
    // The reason for a refusal: stale-term, already-voted, stale-log (the candidate's log is
    // behind), leader-lease, or rebuilding (the sender's data is new or was lost).
    VoteRefusal why = VoteRefusal::none;
    RAFTBUS_FIELDS(RequestVoteReply, term, granted, current, disk, nearly_full, why);
    std::size_t fields_in_use() const { return why == VoteRefusal::none ? 5 : 6; }
};

// leader's replicator -> follower's election: Tells a follower to start an election at once. The
// leader hands over its leadership in this way (Raft dissertation, section 3.10).
struct TimeoutNow {
    Term term;  // The leader's term.
    RAFTBUS_FIELDS(TimeoutNow, term);
};

// gateway -> any node's election: Asks a node to become the leader. An operator causes it with
// `raftbus elect`.
struct Campaign {
    NodeId leader = {};     // The leader that the sender knows, or 0.
    bool new_term = false;  // Whether a node that already leads should campaign for the next term.
    // Set only in a repeated request, which the receiver ignores if a later term than this one has
    // begun.
    std::optional<Term> repeated_in = {};
    RAFTBUS_FIELDS(Campaign, leader, new_term, repeated_in);
};
// election -> gateway: Confirms that a Campaign has arrived. The node now tries to become the
// leader, unless it already leads.
struct CampaignReply {
    Term term;             // The node's term when the request arrived.
    bool leading = false;  // Whether the node already leads, so that nothing needs to be done.
    RAFTBUS_FIELDS(CampaignReply, term, leading);
};

// ---- to replicators

// leader's replicator -> follower's replicator: Replicates log entries to a follower. Without
// entries, it probes where the two logs match (Raft paper, section 5.3). The paper's periodic empty
// AppendEntries is a separate message, Heartbeat.
struct AppendEntries {
    Term term;  // The leader's term.
    // The index and term of the entry before the new ones (prevLogIndex, prevLogTerm).
    EntryId previous;
    LogIndex commit;  // The leader's commit index (leaderCommit).
    // The new entries, in batches. A batch whose body was sent in BodyPiece messages comes alone,
    // and without its body.
    std::vector<Batch> batches;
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
// follower's replicator -> leader's replicator: Tells whether the follower has stored the entries.
// The leader commits an entry of its own term once a majority has stored it.
struct AppendEntriesReply {
    Term term;  // The term of the request, which identifies a late reply.
    // Matched (success): the log equals the leader's up to this index (matchIndex), and is on disk.
    // Conflict (no success): the log lacks the previous entry, and `hint` tells the leader where to
    // retry.
    std::variant<Matched, Conflict> outcome;
    // The ID of the sender's data directory, which reveals a replaced disk.
    std::uint64_t disk = 0;
    bool nearly_full = false;  // Whether the sender's log is nearly full, as in LogRoom.
    // The bytes that the sender's log can still store, as in LogRoom.
    std::optional<std::uint64_t> room = {};
    RAFTBUS_FIELDS(AppendEntriesReply, term, outcome, disk, nearly_full, room);
};

// leader's replicator -> follower's replicator: Tells a follower that the leader is alive. It is
// the paper's AppendEntries without entries, and never waits behind entries (Raft paper, section
// 5.2). The leader also sends it to announce a new commit index, and to confirm its leadership
// before a read.
struct Heartbeat {
    Term term;  // The leader's term.
    // The leader's commit index (leaderCommit), limited to the entries that this follower is known
    // to have.
    LogIndex commit;
    Round round;  // The number of this round of heartbeats.
    // Whether the leader refuses writes for lack of space. The follower then frees what it can.
    bool room_wanted = false;
    // The members that have a full disk, or a damaged or diverged state.
    std::vector<NodeAlarm> alarms = {};
    RAFTBUS_FIELDS(Heartbeat, term, commit, round, room_wanted, alarms);
    std::size_t fields_in_use() const { return alarms.empty() ? 4 : 5; }
};
// follower's replicator -> leader's replicator: Confirms that the sender follows this leader. It
// also reports the follower's progress and health.
struct HeartbeatReply {
    Term term;    // The term of the request, which identifies a late reply.
    Round round;  // The round of the heartbeat.
    // The index up to which the log is known to match the leader's, on disk or not. It
    // distinguishes lost entries from slow ones. The log may hold more entries from before a
    // restart, which would hide a loss.
    LogIndex last;
    // The index up to which the matching log is on disk (matchIndex), repeated in case an
    // AppendEntriesReply was lost.
    LogIndex matched;
    // The sender's priority as a leader, or 0 if it should not lead now.
    std::uint32_t priority = 0;
    // The ID of the sender's data directory, which reveals a replaced disk.
    std::uint64_t disk = 0;
    // Unless it is 0, the follower's state is damaged, and it needs a snapshot that reaches at
    // least this index.
    LogIndex state_wanted = {};
    // For how long the sender promises not to vote, which gives the leader its lease. It is 0
    // without a promise.
    Duration promised{};
    bool overloaded = false;   // Whether the sender's state machine is overloaded, as in Applied.
    bool nearly_full = false;  // Whether the sender's log is nearly full, as in LogRoom.
    // The bytes that the sender's log can still store, as in LogRoom.
    std::optional<std::uint64_t> room = {};
    // The sender's bound on its clock drift, in percent. It accompanies only a promise that
    // survives a restart.
    std::optional<std::uint64_t> drift = {};
    // The last entry that the sender has applied. A stalled leader hands over to a node that has
    // applied more.
    LogIndex applied = {};
    RAFTBUS_FIELDS(HeartbeatReply, term, round, last, matched, priority, disk, state_wanted,
                   promised, overloaded, nearly_full, room, drift, applied);
};

// replicator -> former leader's replicator: Tells a leader that its term is over. It answers a
// message from an older term, and the receiver steps down (Raft paper, section 5.1).
struct NewerTerm {
    Term term;  // The sender's current term.
    RAFTBUS_FIELDS(NewerTerm, term);
};

// Names a snapshot. Two of the same state may differ in their bytes, so each has its own id.
struct SnapshotName {
    EntryId last;            // the newest entry that it covers
    std::uint64_t id = 0;    // drawn by the node that made it
    std::uint64_t size = 0;  // in bytes
    RAFTBUS_FIELDS(SnapshotName, last, id, size);
};

// leader's replicator -> follower's replicator: Sends one piece of a snapshot. The leader sends a
// snapshot if its log no longer has the follower's next entry (Raft paper, section 7), or if the
// follower's state is damaged.
struct InstallSnapshot {
    Term term;  // The leader's term.
    // The snapshot's last entry (lastIncludedIndex, lastIncludedTerm), ID and size.
    SnapshotName snapshot;
    std::uint64_t offset = 0;  // The position of this piece, in bytes.
    std::uint32_t crc = 0;     // The CRC32C checksum of `bytes`.
    SharedBytes bytes;         // The data of this piece.
    RAFTBUS_FIELDS(InstallSnapshot, term, snapshot, offset, crc, bytes);
};
// follower's replicator -> leader's replicator: Tells how much of a snapshot has arrived. The last
// reply reports that the snapshot is installed.
struct InstallSnapshotReply {
    Term term;                   // The term of the request, which identifies a late reply.
    SnapshotName snapshot;       // The snapshot of the request.
    std::uint64_t received = 0;  // The number of bytes that have arrived without a gap.
    bool installed = false;      // Whether the state now includes the snapshot, or did not need it.
    // Whether the follower has no room for the snapshot, or could not install it.
    bool declined = false;
    RAFTBUS_FIELDS(InstallSnapshotReply, term, snapshot, received, installed, declined);
};

// leader's replicator, gateway -> peer's replicator: Sends one piece of a very large batch. The
// pieces precede the AppendEntries or Propose that refers to them.
struct BodyPiece {
    Term term;                 // The term of that AppendEntries or Propose.
    BodyName name;             // Identifies the batch's body.
    std::uint64_t size = 0;    // The size of the whole body, in bytes.
    std::uint64_t offset = 0;  // The position of this piece, in bytes.
    SharedBytes bytes;         // The data of this piece.
    RAFTBUS_FIELDS(BodyPiece, term, name, size, offset, bytes);
};
// replicator -> leader's replicator, gateway: Tells how much of a large batch has arrived. It does
// not promise that the data is on disk.
struct BodyPieceReply {
    Term term;                   // The term of the request, which identifies a late reply.
    BodyName name;               // Identifies the batch's body.
    std::uint64_t received = 0;  // The number of bytes that have arrived without a gap.
    bool ready = false;          // Whether the message that refers to the body can be sent now.
    RAFTBUS_FIELDS(BodyPieceReply, term, name, received, ready);
};

// election -> leader's replicator: Asks the leader to hand over its leadership. The leader brings
// the successor's log up to date, and then sends TimeoutNow.
struct TransferLeadership {
    NodeId target;  // The successor, or 0 to let the leader choose the best one.
    RAFTBUS_FIELDS(TransferLeadership, target);
};

// ---- gateway to gateway

// gateway -> peer's gateway: Announces the addresses of a node. A node sends it to every peer when
// their connection comes up.
struct Introduction {
    std::string client;     // The ZeroMQ endpoint for clients.
    std::string trace;      // The ZeroMQ endpoint for traces, or empty if tracing is off.
    std::string etcd = {};  // The URL of the etcd port, or empty if that port is off.
    RAFTBUS_FIELDS(Introduction, client, trace, etcd);
};

// ---- gateway to the leader's replicator, and back

// gateway -> leader's replicator: Asks the leader to add clients' writes to its log. The leader
// appends them in the given term or never. Once the gateway has seen an entry of a later term
// applied, it can therefore safely propose the writes again.
struct Propose {
    Term term;                   // The term in which the leader may append the writes.
    ProposalNumber proposal;     // The gateway's number for this proposal.
    std::uint32_t count = 0;     // The number of commands, each of which becomes one log entry.
    std::uint32_t body_crc = 0;  // The CRC32C checksum of the body.
    SharedBytes body;  // The encoded commands. It is empty if they were sent in BodyPiece messages.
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

// replicator -> gateway: Reports that a proposal was certainly not appended.
struct ProposeRefused {
    ProposalNumber proposal;  // The number of the proposal.
    // The reason, such as not-leader, transferring, busy or no-space.
    Refusal why = Refusal::not_leader;
    RAFTBUS_FIELDS(ProposeRefused, proposal, why);
};

enum class ReadMode : std::uint8_t {
    confirm,  // a round of heartbeats shows that no other node leads (Raft §8, Diss. §6.4)
    lease,    // the leader's lease shows it (Diss. §6.4.1)
};
// gateway, follower's replicator -> replicator: Asks the leader which index a read must wait for. A
// read that starts now is linearizable once that index is applied (Raft paper, section 8;
// dissertation, section 6.4). A follower's replicator forwards the question of its gateway, and
// then counts toward the quorum that confirms the leader.
struct ReadIndex {
    ReadNumber read;  // The gateway's number for this group of reads.
    // How the leader verifies that it still leads: `confirm` asks a quorum, and `lease` skips that
    // step while the leader's lease is valid.
    ReadMode mode = ReadMode::confirm;
    // The node that should answer, or 0 for the receiver. A replicator forwards only the questions
    // of its own node.
    NodeId recipient = {};
    // The term in which the forwarding replicator works, or 0 while it is between two terms.
    Term asker_term = {};
    // The ID of the forwarding node's data directory, which reveals a replaced disk.
    std::uint64_t disk = 0;
    RAFTBUS_FIELDS(ReadIndex, read, mode, recipient, asker_term, disk);
};
// replicator -> gateway, follower's replicator: Returns the index that a read must wait for. A
// replicator that has forwarded the question passes the leader's answer on to its gateway.
struct ReadIndexReply {
    ReadNumber read;  // The gateway's number for this group of reads.
    LogIndex index;   // The leader's commit index when the read arrived.
    Term term;        // The leader's term.
    // How long the leader took to confirm its leadership, in microseconds.
    std::uint64_t round_trip_us = 0;
    RAFTBUS_FIELDS(ReadIndexReply, read, index, term, round_trip_us);
};
// replicator -> gateway, follower's replicator: Refuses a ReadIndex. The gateway asks another node,
// or asks again later.
struct ReadRefused {
    ReadNumber read;                    // The gateway's number for this group of reads.
    Refusal why = Refusal::not_leader;  // The reason, such as not-leader or busy.
    RAFTBUS_FIELDS(ReadRefused, read, why);
};

// gateway -> leader's replicator: Asks the leader to change the membership. It succeeds if nothing
// needs to change, so the gateway may repeat it (Raft paper, section 6).
struct ChangeMembers {
    ChangeNumber change;  // The gateway's number for this change.
    MemberChange wanted;  // The requested change, such as adding or removing a node.
    std::string by = {};  // The client's name for the audit log, or empty.
    RAFTBUS_FIELDS(ChangeMembers, change, wanted, by);
};
// leader's replicator -> gateway: Reports that a membership change is committed.
struct MembersChanged {
    ChangeNumber change;          // The gateway's number for this change.
    std::vector<Member> members;  // The members after the change.
    LogIndex since;  // After an INCARNATE request, the first index of the new incarnation.
    RAFTBUS_FIELDS(MembersChanged, change, members, since);
};
// replicator -> gateway: Refuses a membership change. An earlier request may still have started the
// same change.
struct ChangeRefused {
    ChangeNumber change;                // The gateway's number for this change.
    Refusal why = Refusal::not_leader;  // The reason, such as not-leader or invalid.
    std::string message;                // The explanation for the client.
    RAFTBUS_FIELDS(ChangeRefused, change, why, message);
};

// ---- digests of the state, which is equal on all nodes at equal index

// leader's replicator -> peer's state machine: Asks a node to compare its state with the leader's.
// A digest is a checksum of the whole state, and must be equal on all nodes at the same index.
// Applied entries are committed, so the comparison is valid under any leader and needs no fence.
struct CompareDigest {
    Term term;                 // The leader's term.
    LogIndex index;            // The last entry that was applied to the state.
    std::uint64_t digest = 0;  // The digest of the leader's state at that index.
    // Whether the result of hash() of the user's machine is compared, instead of the digest.
    bool of_machine = false;
    RAFTBUS_FIELDS(CompareDigest, term, index, digest, of_machine);
};
// state machine -> leader's replicator: Returns the digest of a node's state. The node replies only
// if it knows its digest at that index.
struct CompareDigestReply {
    Term term;                 // The term of the request, which identifies a late reply.
    LogIndex index;            // The index of the request.
    std::uint64_t digest = 0;  // The digest of the sender's state at that index.
    bool diverged = false;     // Whether a DigestVerdict has declared the sender's state wrong.
    bool upheld = false;       // Whether the sender's state has prevailed in an earlier divergence.
    bool of_machine = false;   // The value from the request.
    RAFTBUS_FIELDS(CompareDigestReply, term, index, digest, diverged, upheld, of_machine);
};
// leader's replicator -> any node's state machine: Tells a node which digest is correct. The leader
// sends it only while some node has another digest, or to a node that had one before.
struct DigestVerdict {
    LogIndex index;              // The index at which the states were compared.
    std::uint64_t expected = 0;  // The correct digest.
    // Whether a majority has that digest. Otherwise the digest of the holder counts.
    bool by_majority = false;
    NodeId holder = {};       // A node that has the correct digest.
    bool upheld = false;      // Whether the receiver has that digest, while another node does not.
    bool of_machine = false;  // Whether the verdict concerns hash() of the user's machine.
    RAFTBUS_FIELDS(DigestVerdict, index, expected, by_majority, holder, upheld, of_machine);
};
// state machine -> peer's state machine: Asks at which entry two states began to differ. A diverged
// node sends it to the holder of the correct digest.
struct FindDivergence {
    LogIndex index;           // The index of the verdict.
    bool of_machine = false;  // Whether the verdict concerns hash() of the user's machine.
    SharedBytes digests;      // The sender's recent digests or hashes, each with its index.
    SharedBytes replies;      // The checksums of the recent replies of the user's machine.
    RAFTBUS_FIELDS(FindDivergence, index, of_machine, digests, replies);
};
// state machine -> peer's state machine: Answers FindDivergence with a range of entries. The first
// unequal entry is in that range.
struct DivergenceFound {
    LogIndex index;         // The index of the request.
    LogIndex from;          // The first index of the range.
    LogIndex to;            // The last index of the range.
    bool in_reply = false;  // Whether the user's machine gave different replies at that last index.
    RAFTBUS_FIELDS(DivergenceFound, index, from, to, in_reply);
};

// ---- turns for saving a user's machine

enum class SaveStage : std::uint8_t { waiting, saving, done };
// state machine, follower's replicator -> replicator: Asks for a turn to save the user's machine. A
// node applies nothing while it saves, so the leader lets one node save at a time. A follower's
// replicator forwards the message, which is repeated until the turn ends.
struct AskToSave {
    // Whether the node is waiting for its turn, is saving, or is done.
    SaveStage stage = SaveStage::waiting;
    bool urgent = false;       // Whether an operator waits for the save.
    bool handed_over = false;  // Whether the node has already handed over its leadership for it.
    Duration last_save{};      // How long the node's last save took, or 0 if that is unknown.
    RAFTBUS_FIELDS(AskToSave, stage, urgent, handed_over, last_save);
};
// leader's replicator -> any node's state machine: Tells a waiting node whether its turn has come.
struct AskToSaveReply {
    bool granted = false;     // Whether the node may save now.
    bool hands_over = false;  // Whether the node leads, and first hands over its leadership.
    RAFTBUS_FIELDS(AskToSaveReply, granted, hands_over);
};

}  // namespace raftbus
