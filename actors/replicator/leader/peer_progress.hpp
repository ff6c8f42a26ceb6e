// SPDX-License-Identifier: MPL-2.0
// peer_progress: what a leader knows about one peer's log, and has sent to it. A value.
//
// Probing: one message at a time, to find the last entry that both logs have. Streaming: it is
// found, and batches are sent without waiting, as many bytes as the credit allows (Diss. §10.2.1).
//
// Must not know: what the entries hold, how far the other peers are.
#pragma once

#include <algorithm>
#include <optional>

#include "actors/body_transfer.hpp"
#include "actors/replicator/byte_window.hpp"
#include "base/check.hpp"
#include "base/types.hpp"
#include "messages/local/log.hpp"
#include "messages/raft/membership.hpp"

namespace raftbus {

// The state with which FollowerPacer decides when a peer is sent entries and read rounds.
struct PeerPace {
    bool round_owed = false;       // The peer is sent the newest heartbeat round in this burst.
    Round round_sent;              // The newest round that the peer has been sent.
    bool lacked = false;           // Entries were unsent when this burst ended.
    bool prompt = false;           // The peer belongs to the quorum that is served at once.
    bool deferred = false;         // The peer is sent no entries in this burst.
    Moment due;                    // The peer may be deferred until this moment.
    Moment reads_until;            // Until this moment, the peer counts as serving reads.
    std::uint64_t sent_bytes = 0;  // The leader had appended this much when nothing was unsent.
    // The peer answers late if it has not acknowledged both within one delay of `awaited_since`.
    LogIndex awaited_index;
    Round awaited_round;
    Moment awaited_since;
    // Unless the peer has been told this commit index, it is told at `commit_due`.
    LogIndex untold_commit;
    Moment commit_due;

    bool gets(Round round) const { return round_owed || round_sent >= round; }
    RAFTBUS_STATE(round_owed, round_sent, lacked, prompt, deferred, due, reads_until, sent_bytes,
                  awaited_index, awaited_round, awaited_since, untold_commit, commit_due);
};

class PeerProgress {
public:
    PeerProgress() = default;  // for a picture to fill
    // `next`: the first index to try. The peer counts as heard `now`, so that a new leader has time
    // to be answered.
    PeerProgress(LogIndex next, Moment now) : next_(next), heard_(now) {
        CHECK(next_, "the first entry has index 1");
    }

    LogIndex match() const { return match_; }
    LogIndex next() const { return next_; }
    bool probing() const { return probing_; }
    Moment heard() const { return heard_; }
    // The peer is connected, and has answered within the last `timeout`.
    bool responsive(Moment now, Duration timeout) const {
        return connected && now - heard_ <= timeout;
    }
    void heard_at(Moment now) { heard_ = now; }
    std::uint64_t in_flight_bytes() const { return in_flight_.bytes(); }

    // What is left of a credit of that many bytes; nothing while it probes.
    std::uint64_t credit(std::uint64_t bytes) const {
        return probing_ ? 0 : bytes - std::min(bytes, in_flight_.bytes());
    }
    // Another message with entries may be sent, within a credit of that many bytes.
    bool may_send(std::uint64_t credit_bytes) const {
        if (reading) return false;
        return probing_ ? !probe_ : in_flight_.bytes() < credit_bytes;
    }
    // A message with the entries after `previous`, up to `last`, was sent.
    void sent(LogIndex previous, LogIndex last, std::uint64_t bytes);
    // Allows another probe if the peer has answered a heartbeat that followed the last one. Until
    // then that probe may still be on the way, and copies of it would flood a slow link.
    void probe_again() {
        if (probe_ && probe_->followed_by && probe_->followed_by <= round_acked_) probe_.reset();
    }
    // Assumes that all that is on the way was lost: probes after the last index that is known to
    // match.
    void probe_from_match();
    // The peer has installed a snapshot: probes from `next` on.
    void probe_from(LogIndex next);

    // The peer's log matches up to `index`.
    void matched(LogIndex index);
    // The peer refused `rejected`; `hint` is the newest entry that may match. False if it is not
    // the answer to the last probe.
    bool conflicted(LogIndex rejected, LogIndex hint);
    // The peer refuses a probe after an entry that it had acknowledged: it no longer has it.
    bool forgot(LogIndex rejected) const {
        return rejected && rejected <= match_ && probing_ && probe_ && probe_->previous == rejected;
    }

    // A heartbeat of this round is sent.
    void asked(Round round);
    // The peer, whose log matches up to `last`, has answered a round. A connection keeps order, so
    // the peer has seen everything that was sent before. True if its log is too short for that: a
    // message was lost.
    bool answered(Round round, LogIndex last);
    Round round_acked() const { return round_acked_; }  // the newest that was answered

    // Whether it counts, as `node`, in majorities of this configuration. A peer that has not
    // answered yet has no match that could count wrongly.
    bool counts(NodeId node, const Configuration& configuration) const {
        return !disk || configuration.counts(node, *disk);
    }

    // ---- facts that are forgotten together with the peer's progress
    bool connected = true;              // as the bus says
    std::optional<std::uint64_t> disk;  // id of its data directory; nullopt: not heard yet
    std::uint32_t priority = 0;         // as it said last
    Round promised;  // the last round after which it promised to vote for nobody for a lease
    bool state_damaged = false;            // as it said last
    bool overloaded = false;               // likewise
    LogRoom room;                          // likewise
    LogIndex applied;                      // likewise
    std::optional<Moment> advanced;        // when its match last rose
    std::optional<LogIndex> snapshot_at;   // its match when it last installed a snapshot
    std::optional<BodyTransfer> body;      // the huge one that it is being sent
    std::optional<Batch> huge_batch;       // its next one, which waits for that
    std::optional<StorageNumber> reading;  // the read of older batches that are for this peer
    LogIndex commit_told;                  // the commit index that this peer was sent
    LogIndex commit_wanted;                // a client's request at this peer waits for this commit
    PeerPace pace;

private:
    struct Probe {
        LogIndex previous;
        LogIndex last;
        std::uint64_t bytes;
        Round followed_by = {};  // The first heartbeat round that was sent after the probe.
        RAFTBUS_STATE(previous, last, bytes, followed_by);
    };
    void start_streaming();

    LogIndex match_;
    LogIndex next_;
    bool probing_ = true;
    std::optional<Probe> probe_;  // not answered yet
    ByteWindow in_flight_;
    Moment heard_;
    Round round_acked_;
    // The answer to this round will show whether the entries that were sent before it have arrived.
    Round round_watched_;
    LogIndex sent_before_it_;  // the last of them; 0: none to look for
    RAFTBUS_STATE(connected, disk, priority, promised, state_damaged, overloaded, advanced, body,
                  huge_batch, reading, commit_told, commit_wanted, match_, next_, probing_, probe_,
                  in_flight_, heard_, round_acked_, round_watched_, sent_before_it_, room,
                  snapshot_at, pace, applied);
};

}  // namespace raftbus
