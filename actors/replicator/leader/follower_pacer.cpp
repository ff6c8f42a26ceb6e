// SPDX-License-Identifier: MPL-2.0
#include "actors/replicator/leader/follower_pacer.hpp"

#include <algorithm>
#include <tuple>
#include <utility>

namespace raftbus {
namespace {

bool answered_awaited(const PeerProgress& peer) {
    return peer.match() >= peer.pace.awaited_index && peer.round_acked() >= peer.pace.awaited_round;
}

// The follower that has acknowledged the most, and was the first to do so, is probably the fastest.
auto speed_of(const PeerProgress& peer, Moment now) {
    return std::tuple(peer.match(), peer.round_acked(), now - peer.heard());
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

// Returns null if all voters that answer in time are chosen already.
template <class Chosen, class RankOf>
PeerProgress* FollowerPacer::best_other_voter(Peers& peers, Chosen chosen, RankOf rank_of) const {
    PeerProgress* best = nullptr;
    for (auto& [node, peer] : peers) {
        if (chosen(node, peer) || !answers_in_time(peer) || !log_.configuration().voter(node))
            continue;
        if (best == nullptr || rank_of(peer) > rank_of(*best)) best = &peer;
    }
    return best;
}

// A follower that stays silent does not answer in time, so the next read does not wait for it.
void FollowerPacer::choose_for_reads(Peers& peers, const Reads& reads,
                                     absl::FunctionRef<bool()> asked_quorum) {
    const Moment now = context_.now();
    const auto chosen = [&](NodeId node, const PeerProgress& peer) {
        return node == reads.asker || peer.pace.gets(reads.round);
    };
    const auto rank_of = [&](const PeerProgress& peer) { return speed_of(peer, now); };
    while (now < reads.since + delay_) {
        if (asked_quorum()) return ask_all_at(reads.since + delay_);
        PeerProgress* const best = best_other_voter(peers, chosen, rank_of);
        if (best == nullptr) break;
        best->pace.round_owed = true;
    }
    for (auto& [node, peer] : peers) peer.pace.round_owed = peer.pace.round_sent < reads.round;
    ask_all_at(std::nullopt);
}

void FollowerPacer::choose(Peers& peers, bool urgent,
                           absl::FunctionRef<bool()> prompt_quorum) const {
    bool any_deferred = false;
    for (auto& [node, peer] : peers) {
        peer.pace.lacked = lacks_entries(peer);
        peer.pace.prompt = false;
        peer.pace.deferred = !urgent && peer.pace.lacked && may_wait(peer);
        any_deferred = any_deferred || peer.pace.deferred;
    }
    const auto chosen = [](NodeId, const PeerProgress& peer) { return peer.pace.prompt; };
    // A follower whose client awaits a commit is served anyway, so it comes first.
    const auto rank_of = [this](const PeerProgress& peer) {
        return std::tuple(std::max(peer.commit_wanted, log_.commit()),
                          context_.now() < peer.pace.reads_until, speed_of(peer, context_.now()));
    };
    while (any_deferred && !prompt_quorum()) {
        PeerProgress* const best = best_other_voter(peers, chosen, rank_of);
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
void FollowerPacer::end_burst(Peers& peers) {
    const Moment now = context_.now();
    const Moment bucket_full = now - (options_.burst_messages - 1) * delay_;
    for (auto& [node, peer] : peers) {
        PeerPace& pace = peer.pace;
        if (pace.deferred) wake_at(pace.due);
        if (!lacks_entries(peer)) {
            pace.sent_bytes = appended_bytes_;
            if (pace.lacked) pace.due = std::clamp(pace.due, bucket_full, now) + delay_;
        }
        if (!answered_awaited(peer)) continue;
        pace.awaited_index = peer.next().previous();
        pace.awaited_round = pace.round_sent;
        pace.awaited_since = now;
    }
}

bool FollowerPacer::lacks_entries(const PeerProgress& peer) const {
    return peer.next() <= log_.last().index;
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

void FollowerPacer::wake_at(Moment due) {
    const Moment now = context_.now();
    CHECK(due > now, "a follower is deferred only until it is due");
    if (wakes_at_ > now && wakes_at_ <= due) return;
    wakes_at_ = due;
    context_.set_timer(kDeferralTimer, due - now);
}

// The timer is stopped in time, so a read that is confirmed promptly costs no further wake-up.
void FollowerPacer::ask_all_at(std::optional<Moment> due) {
    if (std::exchange(asks_all_at_, due) == due) return;
    if (due)
        context_.set_timer(kAskAllTimer, *due - context_.now());
    else
        context_.cancel_timer(kAskAllTimer);
}

}  // namespace raftbus
