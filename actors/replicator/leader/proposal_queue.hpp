// SPDX-License-Identifier: MPL-2.0
// proposal_queue: the proposals that a leader has accepted but not appended yet. Large values may
// wait for the write throttle. A huge body is transferred to peers and disks ahead of its entry, so
// that the entries after it do not wait for it. A proposal that still waits when the leadership
// ends is never appended; its gateway learns that from the next term.
//
// Owns: the waiting proposals and the WriteThrottle. Must not know: peers, quorums.
// Sends: Sideload (storage).
#pragma once

#include <deque>
#include <map>
#include <optional>
#include <utility>

#include "actors/replicator/leader/proposal_dedup.hpp"
#include "actors/replicator/leader/write_throttle.hpp"
#include "actors/replicator/raft_log.hpp"

namespace raftbus {

struct AcceptedProposal {
    Batch batch;  // The leader fills in the index, term and time when it appends the batch.
    RequestId request;
    Moment accepted_at;
    RAFTBUS_STATE(batch, request, accepted_at);
};

class ProposalQueue {
public:
    // `answered` holds the answers to each gateway's proposals. All arguments outlive the queue.
    ProposalQueue(Context& context, const RaftOptions& options, const RaftLog& log,
                  std::map<NodeId, ProposalDedup>& answered);

    void add(const AcceptedProposal& proposal, bool huge);
    // Call it after every burst. It passes each proposal whose wait is over to `append`, and starts
    // the transfer of the next huge body. `behind`: the throttle applies, because a follower or a
    // state machine lags. `transferred`: finish_transfer() has returned true.
    template <class Append>
    void release(bool behind, bool transferred, Append append);
    // Drops all proposals, because the leadership ends.
    void clear();

    // The total size of the waiting proposals.
    std::uint64_t bytes() const { return bytes_; }
    bool has_throttled() const { return !throttled_.empty(); }
    // The oldest huge body has waited for longer than PieceOptions::wait_max.
    bool jammed() const;

    // The batch whose huge body is being transferred, or null.
    const Batch* in_transfer() const { return transfer_ ? &huge_.front().batch : nullptr; }
    void on(const Sideloaded& done);
    // This node has stored the body in transfer. Requires in_transfer().
    bool sideloaded() const { return transfer_->sideloaded; }
    // Returns whether the entry of the body in transfer is due. `on_quorum`: a quorum has the body.
    // `peers_lack`: some peer is still receiving it. Requires in_transfer().
    bool finish_transfer(bool on_quorum, bool peers_lack);

private:
    struct Transfer {
        Moment began;
        bool sideloaded = false;
        std::optional<Moment> due = {};  // The deadline for the entry, once a quorum has the body.
        RAFTBUS_STATE(began, sideloaded, due);
    };
    static constexpr TimerId kRestTimer = 2;  // This timer of the replicator only causes a burst.

    AcceptedProposal take_first(std::deque<AcceptedProposal>& waiting);

    Context& context_;
    const RaftOptions& options_;
    const RaftLog& log_;
    std::map<NodeId, ProposalDedup>& answered_;
    std::deque<AcceptedProposal> throttled_, huge_;
    std::uint64_t bytes_ = 0;
    WriteThrottle throttle_;
    std::optional<Transfer> transfer_;  // It always concerns the first of huge_.
    RAFTBUS_STATE(throttled_, huge_, bytes_, throttle_, transfer_);
};

template <class Append>
void ProposalQueue::release(bool behind, bool transferred, Append append) {
    const Moment now = context_.now();
    if (const auto rest = throttle_.update(behind, log_.commit(), now))
        context_.set_timer(kRestTimer, *rest);
    const auto admit = [&](const AcceptedProposal& proposal, Moment since) {
        append(proposal);
        if (behind) throttle_.admitted(proposal.batch.bytes(), log_.last().index, since);
    };
    if (transferred) admit(take_first(huge_), std::exchange(transfer_, std::nullopt)->began);
    if (!transfer_ && !huge_.empty() && throttle_.open()) {
        const Batch& batch = huge_.front().batch;
        transfer_ = Transfer{.began = now};
        context_.tell(ActorName::storage, Sideload{batch.header.body_name(), batch.body});
    }
    while (!throttled_.empty() && throttle_.open()) admit(take_first(throttled_), now);
}

}  // namespace raftbus
