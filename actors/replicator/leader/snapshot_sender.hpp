// SPDX-License-Identifier: MPL-2.0
// snapshot_sender: sends snapshots to peers whose next entry the leader's log no longer has (Raft
// §7), to those whose state is damaged, and to those whose log has no room for more entries.
//
// Owns: for each such peer, how much of the snapshot it has; the budget of bytes. This node's state
// machine reads the pieces. Only a few are on the way to a peer at a time, and all peers share one
// rate, so heartbeats and entries never wait behind many pieces. A peer that was away continues
// where it stopped, as long as the snapshot is the same. A peer that declines a snapshot is offered
// a newer one after a pause.
// Must not know: the log, terms' meaning.
// Sends: ReadSnapshot (state machine); InstallSnapshot (peers' replicators).
#pragma once

#include <map>
#include <optional>

#include "actors/context.hpp"
#include "actors/options.hpp"
#include "actors/replicator/leader/backoff.hpp"
#include "actors/replicator/leader/peer_progress.hpp"

namespace raftbus {

class SnapshotSender {
public:
    SnapshotSender(Context& context, const RaftOptions& options, Term term);

    // The peer needs a snapshot that covers `at_least`. Does nothing if one is being sent.
    void begin(NodeId peer, LogIndex at_least);
    // The same for a peer whose log is sound and whose state is damaged. It gets entries all the
    // while.
    void begin_repair(NodeId peer, LogIndex at_least);
    // Once every heartbeat interval. A peer that has no room for its next entry never gets to the
    // deletions after it, but the state after those deletions may fit. It gets entries all the
    // while.
    void relieve_if_stuck(NodeId node, const PeerProgress& peer, LogIndex commit);
    // The peer gets no entries until it has installed a snapshot.
    bool sending_to(NodeId peer) const {
        const auto feed = feeds_.find(peer);
        return feed != feeds_.end() && feed->second.purpose == Purpose::catch_up;
    }

    void forget(NodeId peer) { feeds_.erase(peer); }
    // Assumes that what was on the way is lost.
    void connection_changed(NodeId peer, bool connected);
    // A slow link still carries the pieces, which counts as progress.
    void still_under_way(NodeId peer);
    // Once every heartbeat interval: what a peer has not answered for some time is sent again.
    // A snapshot that follows a declined one covers `commit`: keys may have been deleted since.
    void resend_unanswered(LogIndex commit);
    // After every burst: reads the next pieces, as far as budget and window allow.
    void drained();

    void on(const SnapshotRead& read);
    // The last entry of the snapshot, once the peer has installed it in place of its log; nullopt:
    // it has not, or its log stays as it is.
    std::optional<EntryId> on(const InstallSnapshotReply& reply, NodeId from);

    void log_grew(std::uint64_t bytes) { log_bytes_ += bytes; }
    // The log must not be compacted beyond this index: a peer that is getting a snapshot would need
    // another one right after it. nullopt: there is no limit; also once the log has grown by four
    // times the snapshot, and by a gigabyte.
    std::optional<LogIndex> holds_log_at() const;

private:
    enum class Purpose : std::uint8_t { catch_up, repair, relief };
    struct Feed {
        LogIndex at_least;
        Purpose purpose = Purpose::catch_up;
        bool declined = false;  // nothing is sent until the backoff's pause is over
        std::uint64_t declines = 0;
        Backoff backoff;
        SnapshotName snapshot;        // id 0: not known yet
        std::uint64_t next = 0;       // the offset to read next
        std::uint64_t acked = 0;      // bytes that the peer has
        std::uint64_t in_flight = 0;  // pieces
        bool reading = false;
        bool connected = true;
        bool is_slow = false;  // The bus has reported that its link is slow.
        Moment began;
        Moment heard;
        Moment progressed;            // when it had more than before
        std::uint64_t log_bytes = 0;  // as they were when it began
        RAFTBUS_STATE(at_least, purpose, declined, declines, backoff, snapshot, next, acked,
                      in_flight, reading, connected, is_slow, began, heard, progressed, log_bytes);
    };
    void add(NodeId peer, LogIndex at_least, Purpose purpose);
    void on_declined(NodeId peer, Feed& feed);
    void end_relief(NodeId peer);
    void close_if_unused();
    static void rewind(Feed& feed);
    bool may_read(const Feed& feed) const;
    void read(NodeId peer, Feed& feed);
    Duration patience(const Feed& feed) const;
    void earn();

    Context& context_;
    const RaftOptions& options_;
    const Term term_;
    std::map<NodeId, Feed> feeds_;
    std::int64_t budget_bytes_ = 0;  // below 0: the last piece was larger than the budget
    Moment earned_at_;
    Moment leads_since_;
    std::uint64_t log_bytes_ = 0;  // that this leader has appended
    RAFTBUS_STATE(feeds_, budget_bytes_, earned_at_, leads_since_, log_bytes_);
};

}  // namespace raftbus
