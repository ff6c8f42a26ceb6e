// SPDX-License-Identifier: MPL-2.0
// write_pacer: keeps a backlog of writes outside the log, where it can still be refused.
//
// Every node must apply what is in the log before any later write, read, renewal or expiry. So only
// about kWorkInLog of work is proposed at a time. Each part of WriteCost has a window for that. The
// windows of steps follow the time of applying, and the window of bytes follows the whole latency.
//
// Writes beyond a window wait here, and so do the later writes of their connection, which keeps the
// order. Connections share the windows by cost. A write is refused only if it is too late.
//
// Invariants: a waiting write was never proposed. Any write fits if nothing is proposed. A write's
// timeout decides only whether that write is refused, and never the size of a window.
// Owns: the windows and the waiting writes. Must not know: what a write does.
#pragma once

#include <functional>
#include <vector>

#include "actors/gateway/requests/connection_queue.hpp"
#include "actors/gateway/requests/pace_window.hpp"
#include "actors/gateway/requests/write_cost.hpp"
#include "base/service_time.hpp"
#include "messages/incident.hpp"

namespace raftbus {

class WritePacer {
public:
    struct Write {
        RequestKey key;
        SharedBytes command;  // as append_command() packs it
        WriteCost cost;
        RAFTBUS_STATE(key, command, cost);
    };

    static constexpr WriteCost kLeastWindows{.bytes = 64 << 10, .lookups = 16, .walks = 1};
    static constexpr WriteCost kFirstWindows{.bytes = 256 << 10, .lookups = 16, .walks = 2};
    static constexpr Duration kWorkInLog = std::chrono::milliseconds(250);
    // The window of bytes aims at no longer latency, because renewals of leases share the log.
    static constexpr Duration kLatencyMax = std::chrono::seconds(2);
    static constexpr Duration kAbandonedFor = std::chrono::seconds(10);
    // Up to this many renewals of locks may be in the log, whatever else waits.
    static constexpr std::uint64_t kLockRenewalsMax = 512;

    explicit WritePacer(const InFlight& in_flight) : in_flight_(in_flight) {}

    bool holds_writes() const { return !waiting_.empty(); }
    // Returns true if the pacer needs to learn of committing().
    bool needs_samples() const { return sum_.lookups > 0 || sum_.walks > 0 || holds_writes(); }
    // Returns the time since the oldest unfinished batch was proposed, or zero.
    Duration oldest_age(Moment now) const {
        return proposed_.empty() ? Duration::zero() : now - proposed_.front().at;
    }
    // Returns the stage for which writes wait, or `none` if they do not wait, or nothing moves.
    Incident::Reason bottleneck(Moment now) const;

    // Returns true if a new write may be proposed at once. Otherwise, call hold(). One large write
    // can fill the window, so new small writes keep the least window for themselves.
    bool admits(RequestKey key, const WriteCost& cost) const {
        if (cost.lock_renewals > 0 && sum_.lock_renewals < kLockRenewalsMax) return true;
        const bool reserved = cost.small_bytes > 0 && sum_.small_bytes < kLeastWindows.bytes;
        return (reserved ? steps_fit(cost) : fits(cost)) &&
               (waiting_.empty() ||
                !waiting_.has_connection_of(in_flight_.find(key)->route.view()));
    }
    void hold(Write write);
    // Passes on the waiting writes that fit, and those that are too late. `propose` must call
    // proposed(). If `refuse` returns false, the write stays, and the next call offers it again.
    void release(Moment now, const std::function<void(const Write&)>& propose,
                 const std::function<bool(const Write&)>& refuse);

    // A write has joined that batch, which is the newest.
    void proposed(BatchNumber batch, const WriteCost& cost, Moment now) {
        if (proposed_.empty() || proposed_.back().batch != batch) begin_batch(batch, now);
        Proposed& newest = proposed_.back();
        newest.unloaded = sum_.bytes <= kLeastWindows.bytes;
        newest.own += cost;
        sum_ += cost;
        newest.ahead = sum_;
    }
    // The node had nothing to apply for that long until `now`, so its batches awaited their commit.
    void committing(Duration time, Moment now);
    // A client has stopped waiting for a batch that was sent as `proposal`. Every node may still
    // have to apply the batch, so it keeps its part of the windows until settled(), for at most
    // kAbandonedFor.
    void abandoned(BatchNumber batch, ProposalNumber proposal);
    // The proposals from `first` to `last` were applied, refused or lost.
    void settled(ProposalNumber first, ProposalNumber last);
    // Forgets the batches that are no longer pending. Those that were applied adapt the windows.
    enum class Ended : std::uint8_t { applied, dropped };
    void finish(const std::function<bool(BatchNumber)>& pending, Ended how, Moment now);
    void others_wrote(std::uint64_t bytes) { other_bytes_ += bytes; }
    // Discards the measurements, because a wait for a leader does not show the capacity.
    void on_leader_changed(bool leads, Moment now);

private:
    struct Proposed {
        BatchNumber batch;
        Moment at;
        Duration target;                // The value of latency_target() at that time.
        std::uint64_t other_bytes = 0;  // The value of other_bytes_ at that time.
        WriteCost own = {};
        WriteCost ahead = {};           // The batch, and those that were unfinished before it.
        bool unloaded = false;          // No smaller window would have delayed the batch.
        Duration committing = {};       // The part of its latency in which nothing was applied.
        ProposalNumber abandoned = {};  // It is zero unless a client has stopped waiting.
        RAFTBUS_STATE(batch, at, target, other_bytes, own, ahead, unloaded, committing, abandoned);
    };

    bool fits(const WriteCost& cost) const { return sum_.bytes < bytes_.size() && steps_fit(cost); }
    bool steps_fit(const WriteCost& cost) const {
        return (cost.lookups == 0 || sum_.lookups < lookups_.size()) &&
               (cost.walks == 0 || sum_.walks < walks_.size());
    }
    std::uint64_t share_of(const WriteCost& cost) const;
    Duration latency_target() const;
    void begin_batch(BatchNumber batch, Moment now);
    void measure_unloaded_latency(const Proposed& done, Duration took);
    void adapt(const Proposed& done, Moment now);

    const InFlight& in_flight_;
    ConnectionQueue<Write> waiting_;
    bool may_release_ = false;        // Something has changed since the last release().
    std::vector<Proposed> proposed_;  // In the order of their numbers.
    WriteCost sum_;                   // The sum over proposed_.
    PaceWindow bytes_{kLeastWindows.bytes, kFirstWindows.bytes};
    PaceWindow lookups_{kLeastWindows.lookups, kFirstWindows.lookups};
    PaceWindow walks_{kLeastWindows.walks, kFirstWindows.walks};
    Duration unloaded_latency_{};    // The latency that no smaller window removes.
    Duration small_latency_{};       // The same, but measured only with small writes.
    Duration newest_latency_{};      // The last batch's latency, up to its target.
    std::uint64_t other_bytes_ = 0;  // All that other nodes have put into the log.
    ServiceTime time_in_log_;
    Moment last_applied_;
    bool leads_ = false;             // This node is the leader.
    bool commit_dominates_ = false;  // The last batch has mostly waited for its commit.
    RAFTBUS_STATE(waiting_, may_release_, proposed_, sum_, bytes_, lookups_, walks_,
                  unloaded_latency_, small_latency_, other_bytes_, time_in_log_, last_applied_,
                  commit_dominates_, newest_latency_, leads_);
};

}  // namespace raftbus
