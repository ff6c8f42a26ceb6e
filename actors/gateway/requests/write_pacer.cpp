// SPDX-License-Identifier: MPL-2.0
#include "actors/gateway/requests/write_pacer.hpp"

#include <algorithm>
#include <string>

namespace raftbus {
namespace {

constexpr int kGrowthMax = 8;

// Returns the window that takes `wanted`, given that `load` took `took`. A window grows only as far
// as it is used, and a small load that was quick does not shrink it. Under a `steady` backlog, it
// grows slowly, because one quick result is then more likely an outlier than a new capacity.
std::uint64_t resized_window(std::uint64_t window, std::uint64_t load, Duration took,
                             Duration wanted, bool steady) {
    const Duration shortest = steady ? wanted * 2 / 3 : wanted / kGrowthMax;
    const auto time = static_cast<std::uint64_t>(std::max(took, shortest).count());
    const std::uint64_t fitting =
        (load * static_cast<std::uint64_t>(wanted.count()) + time - 1) / time;
    return took > wanted ? fitting : std::max(window, fitting);
}

}  // namespace

WritePacer::WritePacer(const InFlight& in_flight, Target target)
    : in_flight_(in_flight),
      target_(target),
      step_window_(target == Target::keys ? kWindowMin : kFirstCommands) {}

Incident::Reason WritePacer::bottleneck() const {
    if (!forecast_.steady()) return Incident::Reason::none;
    return commit_dominates_ ? Incident::Reason::commit_overload : Incident::Reason::apply_overload;
}

// A plain write passes the expensive writes of other connections.
bool WritePacer::may_pass(RequestKey key, Cost cost) const {
    return cost.steps == 0 && !awaits_bytes_ &&
           !waiting_.has_connection_of(in_flight_.find(key)->route.view());
}

bool WritePacer::refuses(RequestKey key, Moment now) {
    const InFlightRequest& request = *in_flight_.find(key);
    forecast_.contended(now);
    return forecast_.refuses(waiting_.ahead_of(request.route.view()), request.deadline - now, now);
}

std::optional<WritePacer::Write> WritePacer::release(Moment now) {
    std::string last = waiting_.last_connection();
    std::optional<Write> write =
        waiting_.take_next(in_flight_, [&](const Write& next) { return fits(next.cost); });
    if (write && write->cost.steps == 0 && !awaits_bytes_)
        waiting_.continue_after(std::move(last));  // It was free.
    awaits_bytes_ = holds_writes() && (write ? awaits_bytes_ : sum_.bytes >= byte_window_);
    if (holds_writes()) forecast_.contended(now);
    return write;
}

bool WritePacer::too_late(RequestKey key, Moment now) const {
    return forecast_.too_late(sum_.writes + waiting_.size() + 1,
                              in_flight_.find(key)->deadline - now);
}

// After a pause, the next writes may have another cost.
void WritePacer::begin_batch(BatchNumber batch, Moment now) {
    CHECK(proposed_.empty() || proposed_.back().batch < batch);
    if (sum_.steps == 0 && now - last_step_applied_ > kSlow)
        step_window_ = std::min(step_window_, kWindowMin);
    if (now - byte_window_used_ > late()) byte_window_ = std::min(byte_window_, kFirstBytes);
    if (proposed_.empty() && now - last_applied_ > kSlow) forecast_.interrupted(now);
    proposed_.push_back({.batch = batch, .at = now, .applied = applied_});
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
    std::uint64_t applied = 0;
    Duration latency{};
    std::erase_if(proposed_, [&](const Proposed& one) {
        if ((one.abandoned && now - one.at < kAbandonedFor) || pending(one.batch)) return false;
        sum_ = {sum_.writes - one.own.writes, sum_.steps - one.own.steps,
                sum_.bytes - one.own.bytes};
        if (how == Ended::dropped) return true;
        if (one.own.steps > 0) adapt_steps(one, now);
        adapt_bytes(one, now);
        applied += one.own.writes;
        latency = std::max(latency, now - one.at);
        commit_dominates_ = 2 * one.committing > now - one.at;
        return true;
    });
    CHECK(proposed_.empty() == (sum_.writes == 0), "the sum counts every batch");
    if (applied == 0) return;
    last_applied_ = now;
    forecast_.served(applied, latency, now);
}

void WritePacer::adapt_steps(const Proposed& done, Moment now) {
    const Duration applying = now - done.at - done.committing;
    last_step_applied_ = now;
    if (target_ == Target::machine)
        step_window_ =
            resized_window(step_window_, done.ahead.steps, applying, kSlow, forecast_.steady());
    else
        step_window_ =
            std::clamp(applying > kSlow ? step_window_ / 2 : step_window_ + done.own.steps,
                       kWindowMin, kWindowMax);
}

// A distant leader or a slow sync also delays the smallest load, so neither counts as congestion.
// But if most entries came from other nodes, their load may have caused the delay.
void WritePacer::adapt_bytes(const Proposed& done, Moment now) {
    const Duration took = now - done.at;
    constexpr std::uint64_t kSharesMax = 8;
    const bool smallest = byte_window_ == kBytesMin && awaits_bytes_ &&
                          done.ahead.bytes - done.ahead.bytes / done.ahead.writes <= kBytesMin &&
                          applied_.distance_from(done.applied) <= kSharesMax * done.ahead.writes;
    if ((smallest && took > late()) || took < unloaded_latency_) unloaded_latency_ = took;
    byte_window_ = std::max(kBytesMin, resized_window(byte_window_, done.ahead.bytes, took, late(),
                                                      forecast_.steady()));
    if (2 * done.ahead.bytes * kGrowthMax >= byte_window_) byte_window_used_ = now;
}

void WritePacer::on_leader_changed(Moment now) {
    forecast_ = {};
    for (Proposed& one : proposed_) {
        one.at = now;
        one.committing = {};
    }
}

}  // namespace raftbus
