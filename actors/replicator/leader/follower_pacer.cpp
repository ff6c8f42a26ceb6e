// SPDX-License-Identifier: MPL-2.0
#include "actors/replicator/leader/follower_pacer.hpp"

#include <algorithm>
#include <tuple>

namespace raftbus {
namespace {

bool answered_awaited(const PeerProgress& peer) {
    return peer.match() >= peer.pace.awaited_index && peer.round_acked() >= peer.pace.awaited_round;
}

}  // namespace

// Promotions and leadership transfers expect a follower to catch up within one heartbeat interval.
FollowerPacer::FollowerPacer(Context& context, const RaftOptions& options, const RaftLog& log)
    : context_(context),
      options_(options.pacing),
      log_(log),
      delay_(std::min(options.pacing.delay, options.heartbeat / 4)) {}

// A read waits until its node has synced and applied all that is committed.
void FollowerPacer::read_arrived(PeerProgress& peer) const {
    peer.pace.reads_until = context_.now() + delay_;
}

void FollowerPacer::choose(Peers& peers, bool urgent,
                           absl::FunctionRef<bool()> prompt_quorum) const {
    bool any_deferred = false;
    for (auto& [node, peer] : peers) {
        peer.pace.lacked = lacks_something(peer);
        peer.pace.prompt = false;
        peer.pace.deferred = !urgent && peer.pace.lacked && may_wait(peer);
        any_deferred = any_deferred || peer.pace.deferred;
    }
    while (any_deferred && !prompt_quorum()) {
        PeerProgress* const best = best_other_voter(peers);
        if (best == nullptr) {
            for (auto& [node, peer] : peers) peer.pace.deferred = false;
            return;
        }
        best->pace.prompt = true;
        best->pace.deferred = false;
    }
}

// The peer's watches and local reads see a write only after its commit.
bool FollowerPacer::commit_is_due(PeerProgress& peer, LogIndex commit) {
    CHECK(commit > peer.commit_told);
    PeerPace& pace = peer.pace;
    if (pace.deferred || !options_.commit_delay) return false;
    if (pace.untold_commit <= peer.commit_told) {
        pace.untold_commit = commit;
        pace.commit_due = context_.now() + *options_.commit_delay;
    }
    if (context_.now() >= pace.commit_due) return true;
    wake_at(pace.commit_due);
    return false;
}

// Each message moves `due` on by one delay, as in a token bucket that holds one burst.
void FollowerPacer::end_burst(Peers& peers, Round newest) {
    const Moment now = context_.now();
    const Moment bucket_full = now - (options_.burst_messages - 1) * delay_;
    for (auto& [node, peer] : peers) {
        PeerPace& pace = peer.pace;
        if (pace.deferred) wake_at(pace.due);
        if (!lacks_something(peer)) {
            pace.sent_bytes = appended_bytes_;
            if (pace.lacked) pace.due = std::clamp(pace.due, bucket_full, now) + delay_;
        }
        if (!answered_awaited(peer)) continue;
        pace.awaited_index = peer.next().previous();
        pace.awaited_round = pace.round_owed ? peer.round_acked() : newest;
        pace.awaited_since = now;
    }
}

bool FollowerPacer::lacks_something(const PeerProgress& peer) const {
    return peer.next() <= log_.last().index || peer.pace.round_owed;
}

// A peer that is short of disk space must keep up, or its free space does not count for proposals.
bool FollowerPacer::may_wait(const PeerProgress& peer) const {
    const Moment now = context_.now();
    return now < peer.pace.due && now >= peer.pace.reads_until && peer.connected &&
           !peer.probing() && peer.commit_wanted < peer.next() && !peer.room.room &&
           appended_bytes_ - peer.pace.sent_bytes < options_.bytes_max;
}

bool FollowerPacer::answers_in_time(const PeerProgress& peer) const {
    return peer.connected && !peer.probing() &&
           (answered_awaited(peer) || context_.now() - peer.pace.awaited_since < delay_);
}

// A follower whose client awaits a commit is served anyway, so it comes first. Among the others,
// the one that has acknowledged the most, and was the first to do so, is probably the fastest.
PeerProgress* FollowerPacer::best_other_voter(Peers& peers) const {
    const auto rank_of = [&](const PeerProgress& peer) {
        return std::tuple(std::max(peer.commit_wanted, log_.commit()),
                          context_.now() < peer.pace.reads_until, peer.match(), peer.round_acked(),
                          context_.now() - peer.heard());
    };
    PeerProgress* best = nullptr;
    for (auto& [node, peer] : peers) {
        if (peer.pace.prompt || !answers_in_time(peer) || !log_.configuration().voter(node))
            continue;
        if (best == nullptr || rank_of(peer) > rank_of(*best)) best = &peer;
    }
    return best;
}

void FollowerPacer::wake_at(Moment due) {
    const Moment now = context_.now();
    CHECK(due > now, "a follower is deferred only until it is due");
    if (wakes_at_ > now && wakes_at_ <= due) return;
    wakes_at_ = due;
    context_.set_timer(kDeferralTimer, due - now);
}

}  // namespace raftbus
