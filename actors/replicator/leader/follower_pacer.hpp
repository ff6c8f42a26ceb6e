// SPDX-License-Identifier: MPL-2.0
// follower_pacer: decides which followers confirm a read, and which followers of a busy leader get
// their entries in batches. A read or a commit needs only a quorum, and most of what a message
// costs a follower is the same for one entry as for a hundred: wake-ups, a sync and a reply.
// On three nodes that share two cores, the pacer saves the followers a fifth of their CPU time with
// 64 SETs in flight, and 30 % with 16 GETs.
//
// Invariants: while any follower is deferred, the leader and the followers that it serves at once
// are a quorum. No follower is deferred for longer than the delay, or while it lacks a write that
// it has forwarded. All followers are asked once a read has waited for the delay. Pacing changes
// when messages are sent, never what is committed or confirmed.
//
// Owns: PeerProgress::pace, except that the leader notes there which round it has sent. Must not
// know: how anything is sent.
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

    // The reads that wait for followers to answer.
    struct Reads {
        Round round;   // The newest round, which confirms all of them.
        Moment since;  // When the oldest one arrived.
        NodeId asker;  // This follower counts without an answer; 0: none does.
    };
    // Sets `pace.round_owed` of the peers that are asked now. Call it after each burst while reads
    // wait. `asked_quorum` returns whether the peers that get the round would confirm it.
    void choose_for_reads(Peers& peers, const Reads& reads, absl::FunctionRef<bool()> asked_quorum);
    // Call it instead if no read waits.
    void reads_confirmed() { ask_all_at(std::nullopt); }

    // Sets `pace.deferred` of every peer for this burst; none is deferred if `urgent`.
    // `prompt_quorum` returns whether the leader and the peers with `pace.prompt` are a quorum.
    void choose(Peers& peers, bool urgent, absl::FunctionRef<bool()> prompt_quorum) const;
    // The peer has not been told `commit`. Returns true once the leader has waited long enough for
    // entries that would carry it, and otherwise causes a burst at that time.
    bool commit_is_due(PeerProgress& peer, LogIndex commit);
    // Call it once the burst's messages are sent.
    void end_burst(Peers& peers);

private:
    static constexpr TimerId kDeferralTimer = 3, kAskAllTimer = 4;  // They only cause a burst.

    bool lacks_entries(const PeerProgress& peer) const;
    bool may_wait(const PeerProgress& peer) const;
    bool answers_in_time(const PeerProgress& peer) const;
    template <class Chosen, class RankOf>
    PeerProgress* best_other_voter(Peers& peers, Chosen chosen, RankOf rank_of) const;
    void wake_at(Moment due);
    void ask_all_at(std::optional<Moment> due);

    Context& context_;
    const PacingOptions& options_;
    const RaftLog& log_;
    const Duration delay_;
    std::uint64_t appended_bytes_ = 0;   // The size of all batches of this leadership.
    Moment wakes_at_;                    // kDeferralTimer runs if this moment is in the future.
    std::optional<Moment> asks_all_at_;  // kAskAllTimer is set for this moment.
    RAFTBUS_STATE(appended_bytes_, wakes_at_, asks_all_at_);
};

}  // namespace raftbus
