// SPDX-License-Identifier: MPL-2.0
#include "actors/gateway/requests/write_pacer.hpp"

#include <algorithm>
#include <ranges>
#include <utility>

namespace raftbus {

Incident::Reason WritePacer::bottleneck(Moment now) const {
    if (!holds_writes() || now - last_applied_ > kWorkInLog + unloaded_latency_)
        return Incident::Reason::none;
    return commit_dominates_ ? Incident::Reason::commit_overload : Incident::Reason::apply_overload;
}

// A distant leader or a slow sync also delays the smallest load, so neither counts as congestion.
// That delay counts twice, because a write may have to wait for a running sync before its own. A
// distant link also stays busy only if a follower has further writes on their way during a round
// trip. The leader adds nothing for that, because its backlog delays a follower twice: once before
// the entry, and once before the news of its commit.
Duration WritePacer::latency_target() const {
    const Duration round_trip = leads_ ? Duration::zero() : small_latency_;
    return std::min(2 * unloaded_latency_ + round_trip + kWorkInLog, kLatencyMax);
}

// Returns the part of a window that the write takes, in millionths.
std::uint64_t WritePacer::share_of(const WriteCost& cost) const {
    constexpr std::uint64_t kWhole = 1'000'000;
    return 1 +
           std::max({kWhole * cost.bytes / bytes_.size(), kWhole * cost.lookups / lookups_.size(),
                     kWhole * cost.walks / walks_.size()});
}

void WritePacer::hold(Write write) {
    waiting_.add(std::move(write), in_flight_);
}

void WritePacer::release(Moment now, const std::function<void(const Write&)>& propose,
                         const std::function<bool(const Write&)>& refuse) {
    if (!std::exchange(may_release_, false)) return;
    const Duration needed = std::max(time_in_log_.recent(), newest_latency_) * 3 / 2;
    const auto too_late = [&](const Write& write) {
        const InFlightRequest& request = *in_flight_.find(write.key);
        return ServiceTime::lacks(needed, request.taken, request.deadline, now);
    };
    const auto cost_of = [&](const Write& write) {
        return too_late(write) ? 0 : share_of(write.cost);
    };
    waiting_.take_by_cost(in_flight_, cost_of, [&](const Write& write) {
        if (too_late(write)) {
            may_release_ = !refuse(write);
            return !may_release_;
        }
        if (!fits(write.cost)) return false;
        propose(write);
        return true;
    });
}

void WritePacer::begin_batch(BatchNumber batch, Moment now) {
    CHECK(proposed_.empty() || proposed_.back().batch < batch);
    for (PaceWindow* window : {&bytes_, &lookups_, &walks_})
        window->forget_if_unused_since(now - 2 * latency_target());
    // Batches that are proposed together share a sync.
    for (Proposed& earlier : std::views::reverse(proposed_)) {
        if (earlier.at != now) break;
        earlier.unloaded = false;
    }
    proposed_.push_back(
        {.batch = batch, .at = now, .target = latency_target(), .other_bytes = other_bytes_});
}

void WritePacer::committing(Duration time, Moment now) {
    for (Proposed& one : proposed_) one.committing += std::min(time, now - one.at);
}

void WritePacer::abandoned(BatchNumber batch, ProposalNumber proposal) {
    const auto found = std::ranges::lower_bound(proposed_, batch, {}, &Proposed::batch);
    if (found != proposed_.end() && found->batch == batch) found->abandoned = proposal;
}

void WritePacer::settled(ProposalNumber first, ProposalNumber last) {
    for (Proposed& one : proposed_)
        if (first <= one.abandoned && one.abandoned <= last) one.abandoned = {};
}

void WritePacer::finish(const std::function<bool(BatchNumber)>& pending, Ended how, Moment now) {
    std::erase_if(proposed_, [&](const Proposed& one) {
        if ((one.abandoned && now - one.at < kAbandonedFor) || pending(one.batch)) return false;
        sum_ -= one.own;
        if (how == Ended::applied) adapt(one, now);
        return true;
    });
    CHECK(proposed_.empty() == (sum_.bytes == 0), "the sum counts every batch");
    may_release_ = true;
}

// Beside many bytes of other nodes, the delay may be their backlog. If all of it counted, the
// gateways would raise each other's targets without end.
void WritePacer::measure_unloaded_latency(const Proposed& done, Duration took) {
    constexpr Duration kBesideOthersMax = std::chrono::milliseconds(350);
    const bool alone = other_bytes_ - done.other_bytes <= kFirstWindows.bytes;
    if (done.unloaded)
        unloaded_latency_ = alone ? took : std::max(unloaded_latency_, kBesideOthersMax);
    unloaded_latency_ = std::min(unloaded_latency_, took);
    const bool only_small = done.unloaded && alone && done.ahead.bytes == done.ahead.small_bytes;
    small_latency_ = only_small ? took : std::min(small_latency_, took);
}

void WritePacer::adapt(const Proposed& done, Moment now) {
    const Duration took = now - done.at;
    const Duration applying = took - done.committing;
    measure_unloaded_latency(done, took);
    bytes_.measured(done.own.bytes, done.ahead.bytes, took, latency_target(), now);
    if (done.own.lookups > 0)
        lookups_.measured(done.own.lookups, done.ahead.lookups, applying, kWorkInLog, now);
    if (done.own.walks > 0)
        walks_.measured(done.own.walks, done.ahead.walks, applying, kWorkInLog, now);
    time_in_log_.served(done.at, now);
    // The latency rises to the target before ServiceTime has measured it twice. A longer one may
    // be that of a single stall, which can also have raised the present target.
    newest_latency_ = std::min(took, done.target);
    last_applied_ = now;
    commit_dominates_ = done.committing > applying;
}

void WritePacer::on_leader_changed(bool leads, Moment now) {
    leads_ = leads;
    newest_latency_ = {};
    time_in_log_ = {};
    for (Proposed& one : proposed_) {
        one.at = now;
        one.committing = {};
    }
}

}  // namespace raftbus
