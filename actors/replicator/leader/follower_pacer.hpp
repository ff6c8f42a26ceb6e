// SPDX-License-Identifier: MPL-2.0
// follower_pacer: decides which followers of a busy leader get their entries and read rounds in
// batches. A commit needs only a quorum, and most of what a message costs a follower is the same
// for one entry as for a hundred: wake-ups, a sync and a reply.
//
// Invariants: while any follower is deferred, the leader and the followers that it serves at once
// are a quorum. No follower is deferred for longer than the delay, or while it lacks a write that
// it has forwarded. Pacing changes when messages are sent, never what is committed.
//
// Owns: PeerProgress::pace, except `round_owed`. Must not know: how anything is sent.
#pragma once

#include <absl/functional/function_ref.h>

#include <map>
#include <optional>

#include "actors/context.hpp"
#include "actors/options.hpp"
#include "actors/replicator/leader/peer_progress.hpp"
#include "actors/replicator/raft_log.hpp"

namespace raftbus {

class FollowerPacer {
public:
    using Peers = std::map<NodeId, PeerProgress>;

    // All arguments outlive the pacer.
    FollowerPacer(Context& context, const RaftOptions& options, const RaftLog& log);

    void appended(std::uint64_t bytes) { appended_bytes_ += bytes; }
    // A peer that has asked for a read index is not deferred for one delay.
    void read_arrived(PeerProgress& peer) const;

    // Sets `pace.deferred` of every peer for this burst; none is deferred if `urgent`.
    // `prompt_quorum` returns whether the leader and the peers with `pace.prompt` are a quorum.
    void choose(Peers& peers, bool urgent, absl::FunctionRef<bool()> prompt_quorum) const;
    // The peer has not been told `commit`. Returns true once the leader has waited long enough for
    // entries that would carry it, and otherwise causes a burst at that time.
    bool commit_is_due(PeerProgress& peer, LogIndex commit);
    // Call it once the burst's messages are sent. `newest` is the newest heartbeat round.
    void end_burst(Peers& peers, Round newest);

private:
    static constexpr TimerId kDeferralTimer = 3;  // This timer only causes a burst.

    bool lacks_something(const PeerProgress& peer) const;
    bool may_wait(const PeerProgress& peer) const;
    bool answers_in_time(const PeerProgress& peer) const;
    PeerProgress* best_other_voter(Peers& peers) const;
    void wake_at(Moment due);

    Context& context_;
    const PacingOptions& options_;
    const RaftLog& log_;
    const Duration delay_;
    std::uint64_t appended_bytes_ = 0;  // The size of all batches of this leadership.
    Moment wakes_at_;                   // The timer is running if this moment is in the future.
    RAFTBUS_STATE(appended_bytes_, wakes_at_);
};

}  // namespace raftbus
