// SPDX-License-Identifier: MPL-2.0
#include "actors/replicator/leader/leadership_transfer.hpp"

#include <algorithm>
#include <tuple>
#include <utility>

#include "messages/text.hpp"

namespace raftbus {
namespace {

// For how many election timeouts a preferred node has to be healthy before it gets leadership:
// long enough for an operator to see how a node that came back behaves.
constexpr int kSettledTimeouts = 10;

}  // namespace

LeadershipTransfer::LeadershipTransfer(Context& context, const RaftOptions& options,
                                       const RaftLog& log, Term term)
    : context_(context),
      options_(options),
      log_(log),
      term_(term),
      preference_(options.priority, options.election_timeout_max * kSettledTimeouts) {}

void LeadershipTransfer::begin(NodeId wanted, const View& view) {
    const NodeId target = wanted ? wanted : best_successor(view);
    const Member* member = log_.configuration().find(target);
    const auto peer = view.peers.find(target);
    if (peer == view.peers.end() || !member || !member->voter) return;
    CHECK(target != context_.self().node, "a leader is not one of its peers");
    if (!peer->second.counts(target, log_.configuration())) return;  // it could not be elected
    if (view.digests.differs(target)) {
        context_.log(LogLevel::warning,
                     to_text(target) + " cannot lead, because its state has diverged");
        return;
    }
    if (transfer_ && transfer_->target == target) return;
    context_.report(LogLevel::info, {Incident::hands_over, term_, target},
                    "handing leadership over to " + to_text(target));
    transfer_ = Transfer{target, context_.now() + options_.election_timeout_min};
}

void LeadershipTransfer::tell_successor(const View& view) {
    if (!transfer_) return;
    const auto successor = view.peers.find(transfer_->target);
    if (successor == view.peers.end()) return transfer_.reset();  // it was removed meanwhile
    if (transfer_->told || successor->second.match() != log_.last().index) return;
    transfer_->told = true;
    lease_given_up_ = true;
    context_.send({transfer_->target, ActorName::election}, TimeoutNow{term_});
}

NodeId LeadershipTransfer::best_successor(const View& view) const {
    const auto rank = [&](const PeerProgress& peer) {
        const bool level = peer.connected && peer.match() >= view.caught_up;
        return std::tuple(level, level && !peer.room.nearly_full, level ? peer.priority : 0,
                          peer.match(), peer.heard());
    };
    auto best = view.peers.end();
    for (const NodeId voter : view.voters) {
        const auto peer = view.peers.find(voter);
        if (peer == view.peers.end() || view.digests.differs(voter)) continue;
        if (!peer->second.counts(voter, log_.configuration())) continue;
        if (best == view.peers.end() || rank(best->second) < rank(peer->second)) best = peer;
    }
    return best == view.peers.end() ? NodeId() : best->first;
}

void LeadershipTransfer::yield_to_preferred(const View& view) {
    if (transfer_ || resigning_) return;
    std::vector<LeaderPreference::Candidate> candidates;
    for (const NodeId voter : view.voters) {
        const auto peer = view.peers.find(voter);
        if (peer == view.peers.end()) continue;
        const auto& [node, progress] = *peer;
        const bool heard = context_.now() - progress.heard() <= 2 * options_.heartbeat;
        const bool level = progress.match() >= view.caught_up;
        const bool sound = !progress.state_damaged && !view.digests.differs(node) &&
                           (!progress.room.nearly_full || log_.short_of_space());
        candidates.push_back(
            {node, progress.priority, progress.connected && heard && level && sound});
    }
    const auto successor = preference_.successor(candidates, context_.now());
    if (!successor) return;
    context_.report(LogLevel::info, {Incident::prefers, term_, *successor},
                    to_text(*successor) + " is preferred as a leader, and is healthy");
    begin(*successor, view);
}

// A leader whose disk hangs or is full can commit little or nothing; another node may do better. If
// the disk is full, that takes a successor which has stored what this node could not.
void LeadershipTransfer::yield_if_disk_fails(const View& view) {
    const bool stalled = !log_.storage_answers(options_.storage_stall);
    if (!stalled && !log_.out_of_space()) {
        disk_backoff_ = {};
        disk_logged_ = false;
        return;
    }
    if (transfer_ || view.peers.empty() || disk_backoff_.pausing(context_.now())) return;
    const std::string_view why =
        stalled ? "this node's disk is not responding" : "this node's disk is full";
    if (!std::exchange(disk_logged_, true)) context_.log(LogLevel::warning, why);
    const NodeId successor = best_successor(view);
    if (!successor || (!stalled && view.peers.at(successor).match() <= log_.durable())) return;
    context_.note({stalled ? Incident::disk_hangs : Incident::disk_full, term_}, why);
    disk_backoff_.pause(context_.now());
    begin(successor, view);
}

// A successor that has applied no more may be stalled at the same entry, and would hand back.
void LeadershipTransfer::yield_if_stalled(const View& view) {
    if (!log_.state_stalled()) stall_backoff_ = {};
    if (!log_.state_stalled() || transfer_ || stall_backoff_.pausing(context_.now())) return;
    NodeId successor;
    LogIndex most = log_.applied();
    for (const auto& [node, peer] : view.peers) {
        const bool fit = std::ranges::contains(view.voters, node) && !peer.state_damaged &&
                         !view.digests.differs(node) &&
                         peer.responsive(context_.now(), options_.election_timeout_min);
        if (!fit || peer.applied <= most) continue;
        successor = node;
        most = peer.applied;
    }
    if (!successor) return;
    context_.note({Incident::apply_stalled, term_, successor},
                  "this node is stalled, and " + to_text(successor) + " has applied more");
    stall_backoff_.pause(context_.now());
    begin(successor, view);
}

void LeadershipTransfer::give_up_if_late() {
    if (!transfer_ || context_.now() < transfer_->deadline) return;
    context_.log(LogLevel::warning, "handing over to " + to_text(transfer_->target) +
                                        " took too long: this node continues to lead");
    transfer_.reset();
}

void LeadershipTransfer::resign(Incident::Kind why, std::string_view text, const View& view) {
    if (std::exchange(resigning_, true)) return;
    context_.report(why == Incident::state_unfit ? LogLevel::error : LogLevel::info, {why, term_},
                    text);
    begin(NodeId(), view);
}

// Diss. §4.2.2. The successor has been told to campaign. If that message was lost, or if there is
// no successor, the others notice that nobody leads.
void LeadershipTransfer::step_down_if_resigning() {
    if (resigning_ && (!transfer_ || transfer_->told))
        context_.tell(ActorName::election, Resign{term_});
}

}  // namespace raftbus
