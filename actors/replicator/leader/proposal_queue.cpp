// SPDX-License-Identifier: MPL-2.0
#include "actors/replicator/leader/proposal_queue.hpp"

#include <algorithm>

namespace raftbus {

ProposalQueue::ProposalQueue(Context& context, const RaftOptions& options, const RaftLog& log,
                             std::map<NodeId, ProposalDedup>& answered)
    : context_(context),
      options_(options),
      log_(log),
      answered_(answered),
      throttle_(options.throttle.round_bytes) {}

void ProposalQueue::add(const AcceptedProposal& proposal, bool huge) {
    answered_[proposal.batch.header.origin].keep(proposal.batch.header.proposal);
    bytes_ += proposal.batch.bytes();
    (huge ? huge_ : throttled_).push_back(proposal);
}

AcceptedProposal ProposalQueue::take_first(std::deque<AcceptedProposal>& waiting) {
    AcceptedProposal first = std::move(waiting.front());
    waiting.pop_front();
    bytes_ -= first.batch.bytes();
    answered_[first.batch.header.origin].release(first.batch.header.proposal);
    return first;
}

void ProposalQueue::clear() {
    while (!throttled_.empty()) take_first(throttled_);
    while (!huge_.empty()) take_first(huge_);
    transfer_.reset();
}

bool ProposalQueue::jammed() const {
    return !huge_.empty() && context_.now() - huge_.front().accepted_at > options_.pieces.wait_max;
}

void ProposalQueue::on(const Sideloaded& done) {
    if (transfer_ && done.name == in_transfer()->header.body_name()) transfer_->sideloaded = true;
}

// The remaining nodes get as much time again as the quorum needed, so that their clients do not
// wait for the body either.
bool ProposalQueue::finish_transfer(bool on_quorum, bool peers_lack) {
    const Moment now = context_.now();
    if (!transfer_->due && on_quorum)
        transfer_->due = now + std::min(now - transfer_->began, options_.election_timeout_min);
    return transfer_->due && (now >= *transfer_->due || (transfer_->sideloaded && !peers_lack));
}

}  // namespace raftbus
