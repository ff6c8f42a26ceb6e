// SPDX-License-Identifier: MPL-2.0
// replicator: the log of this node: takes it from the leader, or leads.
//
// Owns: the fence (the oldest term that this node still works in), the log, and the object of its
// role in this term: Follower or Leader. Must not know: votes. It leads when election says so and
// the fence allows it.
//
// Takes: Fence, TermSaved, Lead (election); Appended, AppendRefused, LogRoom, LogRead, Compacted,
//   Sideloaded, PromiseSaved (storage); Applied, Flushed, SnapshotRead, SnapshotWritten,
//   StateInstalled, StateJudged, MachineHashed (state machine); CompareDigestReply (state machines
//   of all nodes); AskToSave (state machine, followers' replicators);
//   AppendEntries, AppendEntriesReply, Heartbeat, HeartbeatReply, InstallSnapshot,
//   InstallSnapshotReply, NewerTerm, TransferLeadership, BodyPiece, BodyPieceReply, ReadIndexReply,
//   ReadRefused (network); Propose, ChangeMembers (gateways of all nodes); ReadIndex (the same, and
//   followers' replicators);
//   AskReport (gateway); PeerUp, PeerLost, PeerBusy, PeerSpeaks, RemovalTold, KeptOut (bus).
// Sends: Fenced, TermSeen, LeaderHeard (election); NewerTerm, ReadIndex (peers); ProposeRefused,
//   ReadRefused, ChangeRefused (gateways of all nodes); ReadIndexReply, ReplicatorReport,
//   StateFlushed, FoundersAwaited (gateway); LogCompacted (state machine); and what Follower,
//   Leader, RaftLog, VotePromise and ConfigurationNews send.
// Implements: the fence of docs/internals/architecture.md, rules 1 to 8. There are two terms:
// `fence`, below
//   which nothing is done, and `saved`, the newest that election has saved. Work is done only in a
//   term that is both.
#pragma once

#include <deque>
#include <map>
#include <optional>
#include <variant>

#include "actors/actor.hpp"
#include "actors/options.hpp"
#include "actors/replicator/body_receiver.hpp"
#include "actors/replicator/configuration_news.hpp"
#include "actors/replicator/follower.hpp"
#include "actors/replicator/leader/leader.hpp"
#include "actors/replicator/leader/proposal_dedup.hpp"
#include "actors/replicator/newcomer.hpp"
#include "actors/replicator/raft_log.hpp"
#include "actors/replicator/vote_promise.hpp"
#include "actors/timer.hpp"

namespace raftbus {

using ReplicatorInbox =
    Messages<Fence, TermSaved, Lead, Appended, AppendRefused, LogRead, Applied, AppendEntries,
             AppendEntriesReply, Heartbeat, HeartbeatReply, NewerTerm, TransferLeadership, Propose,
             ReadIndex, AskReport, PeerUp, PeerLost, InstallSnapshot, InstallSnapshotReply,
             SnapshotRead, SnapshotWritten, StateInstalled, Flushed, Compacted, ChangeMembers,
             RemovalTold, CompareDigestReply, StateJudged, PeerSpeaks, KeptOut, BodyPiece,
             BodyPieceReply, Sideloaded, LogRoom, PromiseSaved, MachineHashed, AskToSave,
             ReadIndexReply, ReadRefused, PeerBusy>;

class Replicator : public ActorOf<Replicator, ReplicatorInbox> {
public:
    // `recovered`: what storage found at start. `applied`, `clock`, `configured`: the last index,
    // the time and the last configuration of the state machine. `options` outlives this.
    Replicator(Context& context, const RaftOptions& options, const BodyPolicy& policy,
               const RecoveredLog& recovered, LogIndex applied, WallTime clock,
               const StoredConfiguration& configured = {});

    void start() override;
    void on_timer(TimerId timer) override { timers_.fire(timer); }
    void on_drained() override;
    std::string describe() const override;

    void on(const Fence&, const Envelope&);
    void on(const TermSaved&, const Envelope&);
    void on(const Lead&, const Envelope&);
    void on(const Appended& done, const Envelope&) { log_.on(done); }
    void on(const AppendRefused& refused, const Envelope&) { log_.on(refused); }
    void on(const LogRoom& room, const Envelope&) { log_.on(room); }
    void on(const PromiseSaved& saved, const Envelope&) { promise_.on(saved); }
    void on(const LogRead&, const Envelope&);
    void on(const Applied&, const Envelope&);
    void on(const AppendEntries&, const Envelope&);
    void on(const AppendEntriesReply&, const Envelope&);
    void on(const Heartbeat&, const Envelope&);
    void on(const HeartbeatReply&, const Envelope&);
    void on(const NewerTerm&, const Envelope&);
    void on(const TransferLeadership&, const Envelope&);
    void on(const Propose&, const Envelope&);
    void on(const ReadIndex&, const Envelope&);
    void on(const ReadIndexReply&, const Envelope&);
    void on(const ReadRefused&, const Envelope&);
    void on(const AskReport&, const Envelope&);
    void on(const PeerUp&, const Envelope&);
    void on(const PeerBusy&, const Envelope&);
    void on(const PeerLost&, const Envelope&);
    void on(const InstallSnapshot&, const Envelope&);
    void on(const InstallSnapshotReply&, const Envelope&);
    void on(const SnapshotRead&, const Envelope&);
    void on(const SnapshotWritten&, const Envelope&);
    void on(const StateInstalled&, const Envelope&);
    void on(const Flushed&, const Envelope&);
    void on(const Compacted&, const Envelope&);
    void on(const ChangeMembers&, const Envelope&);
    void on(const RemovalTold&, const Envelope&);
    void on(const CompareDigestReply&, const Envelope&);
    void on(const StateJudged&, const Envelope&);
    void on(const PeerSpeaks&, const Envelope&);
    void on(const KeptOut&, const Envelope&);
    void on(const BodyPiece&, const Envelope&);
    void on(const BodyPieceReply&, const Envelope&);
    void on(const Sideloaded&, const Envelope&);
    void on(const MachineHashed& hashed, const Envelope&) { log_.on(hashed); }
    void on(const AskToSave&, const Envelope&);

    // For invariants and tests.
    Term fence() const { return fence_; }
    Term saved_term() const { return saved_term_; }
    const RaftLog& log() const { return log_; }
    bool leads() const { return leading() != nullptr; }
    const Leader* leading() const { return std::get_if<Leader>(&role_); }
    // This node has promised a leader not to vote now, in any term.
    bool promises() const { return promise_.holds(); }
    // It works in the term of its fence, holds no messages back, and installs no snapshot.
    bool settled() const { return fence_ == saved_term_ && held_.empty() && !log_.installing(); }
    // How far the log is known to match the leader's; 0 while leading.
    LogIndex matched() const;
    bool has_wrong_directory() const;

private:
    using FromLeader = std::variant<AppendEntries, Heartbeat>;
    struct Held {
        Envelope envelope;
        FromLeader message;
        RAFTBUS_STATE(envelope, message);
    };

    bool expelled(NodeId node) const;
    bool unformed() const;
    bool rebuilding() const;
    bool fit_to_vote() const;
    void report_awaited_founders();
    std::optional<Refusal> answer_to(const Propose& propose, const Envelope& envelope);
    void follow(const AppendEntries& append, const Envelope& envelope);
    void release_early();
    void forward(const ReadIndex& read);
    bool admit(Term term, const Envelope& envelope);
    void hold(const Envelope& envelope, FromLeader message);
    void release_held();
    bool reject_rival_leader(const Envelope& envelope);
    void term_seen(Term term, NodeId by);
    void leader_heard(NodeId leader);
    void stop_leading();
    ConfigurationNews::Partners partners() const;
    Leader* leading_in(Term term);
    Leader* leading() { return std::get_if<Leader>(&role_); }
    Follower& following() { return std::get<Follower>(role_); }
    void on_heartbeat_timer();

    // identity
    Context& context_;
    TimerTable timers_{context_};
    const RaftOptions& options_;
    const BodyPolicy policy_;
    const NodeId self_;
    Term started_in_;  // since it was started, this process has led only later terms
    // durable, through storage
    RaftLog log_;
    // volatile
    Term fence_;       // nothing is done for a term below it
    Term saved_term_;  // work is done only in this term, and only while it equals fence_
    Term term_told_;   // the highest term that election has been told of
    std::variant<Follower, Leader> role_;
    std::optional<Moment> leader_heard_;  // when, in the term of the fence
    Moment leader_told_;                  // when election was last told of it
    VotePromise promise_;
    Newcomer newcomer_;
    FoundersAwaited founders_told_;  // What the gateway knows.
    // Proposals that wait until the cluster is formed.
    std::deque<std::pair<Propose, Envelope>> before_formation_;
    std::map<NodeId, ProposalDedup> proposals_;  // by the node whose gateway made them
    std::deque<Held> held_;                      // from leaders of terms that are not saved yet
    bool removed_ = false;                       // other members have said so
    LogIndex leader_commit_;             // the highest that a leader has named; only for reports
    bool diverged_ = false;              // the state differs from the others', or is damaged
    std::map<NodeId, Versions> speaks_;  // what peers know, as far as they were heard
    BodyReceiver bodies_{context_};
    ConfigurationNews news_;
    Timer heartbeat_timer_;
    RAFTBUS_STATE(started_in_, log_, fence_, saved_term_, term_told_, leader_heard_, leader_told_,
                  promise_, newcomer_, founders_told_, before_formation_, proposals_, held_,
                  removed_, leader_commit_, diverged_, speaks_, bodies_, news_, heartbeat_timer_,
                  role_);
};

}  // namespace raftbus
