// SPDX-License-Identifier: MPL-2.0
// follower: what a replicator does while it does not lead: it takes entries from the leader of its
// term, and acknowledges those that are durable.
//
// Owns: which leader is followed in this term, and how far this node's log is known to match the
// leader's. Must not know: the fence. The caller has made sure that messages are of this term.
// Sends: AppendEntriesReply, HeartbeatReply, InstallSnapshotReply (leader's replicator);
//   WriteSnapshot (state machine).
// Implements: Raft Figure 2, "AppendEntries RPC, receiver implementation"; Raft §7, Figure 13.
#pragma once

#include <optional>

#include "actors/context.hpp"
#include "actors/replicator/raft_log.hpp"

namespace raftbus {

class Follower {
public:
    // `disk`: the id of this node's data directory, for its answers.
    Follower(Context& context, RaftLog& log, Term term, std::uint64_t disk)
        : context_(context), log_(log), term_(term), disk_(disk) {}

    // False if the message contradicts itself, or does not fit this log.
    bool on(const AppendEntries& append, const Envelope& envelope);
    // The fields of a HeartbeatReply that the caller decides.
    struct Offer {
        std::uint32_t priority = 0;
        Duration promised{};
        std::uint64_t drift = 0;
    };
    // Answers each round once: when it comes again, only its commit index is new.
    void on(const Heartbeat& heartbeat, NodeId leader, const Offer& offer);
    // Hands the piece to the state machine, unless this node does not need the snapshot.
    void on(const InstallSnapshot& piece, NodeId leader);
    // Acknowledges the piece, or has a complete snapshot installed.
    void on(const SnapshotWritten& written);
    // Tells the leader whether that succeeded.
    void on(const StateInstalled& installed);
    // Acknowledges entries that have become durable since.
    void acknowledge();

    NodeId leader() const { return leader_; }
    LogIndex matched() const { return matched_; }
    const std::vector<NodeAlarm>& alarms() const { return alarms_; }

private:
    LogIndex acknowledged() const;
    void refuse(EntryId previous);
    bool merge_entries(const std::vector<Batch>& batches, RequestId request);
    void commit_to(LogIndex leader_commit);
    void reply(AnyMessage message) {
        context_.send({leader_, ActorName::replicator}, std::move(message));
    }

    Context& context_;
    RaftLog& log_;
    Term term_;
    const std::uint64_t disk_;
    NodeId leader_;
    LogIndex matched_;               // the log equals the leader's up to here
    LogIndex told_;                  // what the leader was told to be durable here
    std::optional<Round> answered_;  // the last round that was answered
    std::optional<LogIndex> owed_;   // once this is durable the leader gets an answer in any case
    std::vector<NodeAlarm> alarms_;  // from the last heartbeat
    RAFTBUS_STATE(term_, leader_, matched_, told_, answered_, owed_, alarms_);
};

}  // namespace raftbus
