// SPDX-License-Identifier: MPL-2.0
// leader: what a replicator does while it leads one term. Made when this node was elected,
// destroyed when the fence rises or the node steps down: nothing of a leadership outlives it. It
// decides what is committed.
//
// Owns: each peer's progress; the entries that it appends, and their time; removed peers that are
// still to be told. Its parts own the rest: HeartbeatRounds, LeadershipTransfer, Reconfiguration,
// Formation, ProposalQueue, FollowerPacer, SnapshotSender, DigestCheck, SaveTurns. Must not know:
// the fence, or the format of commands. The caller has made sure that messages are of this term.
// Sends: AppendEntries, Heartbeat, BodyPiece (peers' replicators); ReadIndexReply, ReadRefused
//   (the sender of the ReadIndex); QuorumLost (election); and what its parts send.
// Implements: Raft §5.3, §5.4.2, §6, §8; Diss. §4.2.2, §6.2, §6.4, §10.2.1.
#pragma once

#include <map>
#include <optional>

#include "actors/context.hpp"
#include "actors/options.hpp"
#include "actors/replicator/leader/cluster_clock.hpp"
#include "actors/replicator/leader/follower_pacer.hpp"
#include "actors/replicator/leader/formation.hpp"
#include "actors/replicator/leader/heartbeat_rounds.hpp"
#include "actors/replicator/leader/leadership_transfer.hpp"
#include "actors/replicator/leader/peer_progress.hpp"
#include "actors/replicator/leader/proposal_queue.hpp"
#include "actors/replicator/leader/quorum.hpp"
#include "actors/replicator/leader/reconfiguration.hpp"
#include "actors/replicator/leader/save_turns.hpp"
#include "actors/replicator/leader/slow_followers.hpp"
#include "actors/replicator/leader/snapshot_sender.hpp"
#include "actors/replicator/leader/tick_schedule.hpp"
#include "actors/replicator/raft_log.hpp"

namespace raftbus {

class Leader {
public:
    // `speaks` holds the versions of each peer that was heard, and `answered` the answers to each
    // gateway's proposals. Both outlive the leader.
    Leader(Context& context, const RaftOptions& options, const BodyPolicy& policy, RaftLog& log,
           Term term, const std::map<NodeId, Versions>& speaks,
           std::map<NodeId, ProposalDedup>& answered);
    // Call it first. Appends the new leader's no-op (Raft §8), and sends the first heartbeats.
    // `voter_nearly_full`: as in Lead.
    void begin(bool voter_nearly_full);

    void on(const AppendEntriesReply& reply, NodeId from);
    void on(const HeartbeatReply& reply, NodeId from);
    void on(const InstallSnapshotReply& reply, NodeId from);
    void on(const SnapshotRead& read) { snapshots_.on(read); }
    void on(const BodyPieceReply& reply, NodeId from);
    void on(const Sideloaded& done) { queue_.on(done); }
    // Appends the body, now or soon. Returns why it never will; nullopt: it is accepted.
    std::optional<Refusal> propose(const Propose& propose, const Envelope& envelope);
    void on(const ReadIndex& read, const Envelope& envelope);
    void on(const TransferLeadership& wish) { transfer_.begin(wish.target, transfer_view()); }
    void on(const ChangeMembers& ask, const Envelope& envelope);
    void on(const LogRead& read);
    void on(const CompareDigestReply& reply, NodeId from);
    void on(const AskToSave& ask, const Envelope& envelope);
    // Returns true if that follower is a voter that responds, and has an intact state.
    bool could_serve(NodeId follower) const;
    // This node's state is damaged, or differs from the others': hands over and steps down.
    void state_became_unfit();
    // The same, but no other node could win the election: leads until one that is fit has as long a
    // log.
    void lead_until_replaced();
    void state_became_fit() { unfit_ = false; }
    void on(const PeerUp& up) { connection_changed(up.peer, true); }
    void on(const PeerLost& lost) { connection_changed(lost.peer, false); }
    void on(const PeerBusy& busy);

    // Once every heartbeat interval.
    void on_heartbeat_timer();
    // Also whenever entries are applied, while more is left to expire.
    void append_tick_if_due();
    // After every burst: commits, and sends peers what their credit allows.
    void drained();
    // Before it is destroyed: refuses the reads and changes that wait.
    void leave();

    Term term() const { return term_; }
    bool hands_over() const { return transfer_.under_way(); }
    // The cluster is being formed: nothing may be proposed before its id is committed.
    bool forming() const { return formation_.under_way(); }
    // How far the log may be compacted after this flush: peers may still need a part of it.
    LogIndex compact_to(const Flushed& flushed);
    // Reads may be answered without asking the peers (Diss. §6.4.1); false without leases.
    bool lease_holds() const;
    // Returns the alarms of this node, and those that its peers have reported last.
    std::vector<NodeAlarm> alarms() const;
    // When a majority was last heard.
    Moment quorum_heard() const;
    // All nodes that are sent entries: the members, and those that were removed a moment ago.
    const std::map<NodeId, PeerProgress>& peers() const { return peers_; }

private:
    struct Departing {   // a peer that was removed
        LogIndex final;  // the configuration without it
        Moment until;    // it is sent nothing after this
        Round told_in;   // it knows of the commit when it answers this round; 0: not told yet
        RAFTBUS_STATE(final, until, told_in);
    };

    // `header` says what the batch is; its place, term, leader and time are filled in.
    void append(BatchHeader header, SharedBytes body = {}, RequestId request = {});
    void append_gap(LogIndex end);
    void append_configuration(Configuration configuration, const std::string& by = {});
    void follow_configuration();
    void forget_demoted(const Configuration& configuration);

    void append(const AcceptedProposal& accepted);
    void append_waiting();
    bool something_is_behind() const;
    // An entry that no majority can store would block the log for good: neither a new leader's
    // no-op nor a deletion could be committed after it. So room is checked before it is appended.
    enum class Room : std::uint8_t { lacking, not_known_yet, enough };
    Room room_for(std::uint64_t bytes, bool essential) const;
    std::optional<Refusal> refusal_of(const Propose& propose, const Envelope& envelope);
    std::optional<Refusal> refusal_for_room(std::string_view body);
    std::uint64_t outstanding_bytes() const { return log_.uncommitted_bytes() + queue_.bytes(); }
    bool huge(const Batch& batch) const;
    bool body_has_arrived();
    bool send_body(NodeId node, PeerProgress& peer, const Batch& batch);
    void send_body_ahead(NodeId node, PeerProgress& peer);

    void reset_progress(NodeId node, PeerProgress& peer);
    void lacks_acknowledged(NodeId node, PeerProgress& peer);
    void answered_with(NodeId node, PeerProgress& peer, std::uint64_t disk);

    void resign_if_not_voter();
    void forget_departed_peers();
    Reconfiguration::View members_view() const {
        return {peers_, no_op_, last_at_heartbeat_, transfer_.under_way()};
    }
    LeadershipTransfer::View transfer_view() const {
        return {peers_, voter_sets_.front(), digests_, last_at_heartbeat_};
    }
    DigestCheck::View digests_view() const { return {voter_sets_, peers_, log_.state(), unfit_}; }
    DigestCheck::View hashes_view() const {
        return {voter_sets_, peers_, log_.machine_hash(), unfit_};
    }

    void advance_commit();
    // An entry of this term is committed, so this leader knows what is (Raft §8).
    bool committed_in_term() const { return log_.commit() >= no_op_; }
    void replicate_to(NodeId peer, PeerProgress& progress);
    void offer_entries(NodeId node, PeerProgress& peer, std::vector<Batch> batches);
    bool send_huge_batch(NodeId node, PeerProgress& peer);
    void send_entries(NodeId peer, PeerProgress& progress, std::vector<Batch> batches);
    void fetch_for(PeerProgress& progress);
    void acknowledged(NodeId node, PeerProgress& progress, LogIndex index);
    void connection_changed(NodeId peer, bool connected);
    void heartbeat(NodeId peer, PeerProgress& progress, RequestId request = {});
    void begin_round();
    void start_round();
    void pace_followers();
    void confirm_reads();
    void ask_followers_for_reads();
    bool suffices(const Asker& asker) const;
    void answer(const WaitingRead& read);
    // The greatest value that majorities reach, given this node's and, by `of`, each peer's. An
    // asker reaches the same value as this node.
    template <class T, class Of>
    T reached_by_quorum(T own, Of of, const Asker& asker = {}) const;

    // identity
    Context& context_;
    const RaftOptions& options_;
    const BodyPolicy policy_;
    const NodeId self_;
    const Term term_;
    // volatile
    RaftLog& log_;
    std::vector<std::vector<NodeId>> voter_sets_;  // of the configuration in force
    ClusterClock time_;
    TickSchedule ticks_;
    std::map<NodeId, PeerProgress> peers_;
    std::map<NodeId, Departing> departing_;
    Reconfiguration changes_;
    Formation formation_;
    LogIndex no_op_;
    bool voter_nearly_full_ = false;  // so peers that have not answered yet may have no room
    LogIndex last_at_heartbeat_;      // the log's end when the heartbeat timer fired last
    HeartbeatRounds rounds_;
    LeadershipTransfer transfer_;
    DigestCheck digests_;
    DigestCheck hashes_;  // of the user's machine
    bool unfit_ = false;  // This node's state has diverged, or is damaged.
    SaveTurns saves_;
    SnapshotSender snapshots_;
    SlowFollowers slow_;
    ProposalQueue queue_;
    FollowerPacer pacer_;
    LogIndex last_huge_;  // of the entries that this leader has appended
    RAFTBUS_STATE(voter_sets_, time_, ticks_, peers_, departing_, changes_, formation_, no_op_,
                  last_at_heartbeat_, rounds_, transfer_, digests_, snapshots_, slow_, queue_,
                  last_huge_, voter_nearly_full_, pacer_, hashes_, unfit_, saves_);
};

template <class T, class Of>
T Leader::reached_by_quorum(T own, Of of, const Asker& asker) const {
    const Configuration& configuration = log_.configuration();
    return reached_by_majorities(voter_sets_, [&](NodeId voter) {
        if (voter == self_) return configuration.counts(self_, options_.disk) ? own : T();
        if (voter == asker.node && configuration.counts(voter, asker.disk)) return own;
        const PeerProgress& peer = peers_.at(voter);
        return peer.counts(voter, configuration) ? T(of(peer)) : T();
    });
}

}  // namespace raftbus
