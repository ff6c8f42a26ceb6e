// SPDX-License-Identifier: MPL-2.0
// write_pacer: keeps a backlog of writes outside the log, where it can still be refused.
//
// Every node must apply what is in the log before any later write, read, renewal or expiry. So only
// about kSlow of work is proposed at a time, as measured by two windows:
// - Expensive steps are small to send and slow to apply, such as an APPEND or a command of a user's
//   machine. Their window follows the time of applying, so that slow syncs do not shrink batches.
// - The window of bytes follows the whole latency. As in TCP, it grows only while it is used, so a
//   sudden burst cannot fill the log before the speed of the disks is known.
// Writes beyond a window wait here, and so do the later writes of their connection, which keeps the
// order. Connections take turns.
//
// Invariants: a waiting write was never proposed. Any write fits if nothing is proposed.
// Owns: the windows and the waiting writes. Must not know: what a write does.
#pragma once

#include <functional>
#include <optional>
#include <vector>

#include "actors/gateway/requests/connection_queue.hpp"
#include "messages/backlog_forecast.hpp"
#include "messages/incident.hpp"

namespace raftbus {

class WritePacer {
public:
    // The cost of a step on keys has a bound, whereas a machine's command can take any time.
    enum class Target : std::uint8_t { keys, machine };
    struct Cost {
        std::uint64_t steps = 0;  // The number of expensive steps.
        std::uint64_t bytes = 0;
        RAFTBUS_STATE(steps, bytes);
    };
    struct Write {
        RequestKey key;
        SharedBytes command;  // as append_command() packs it
        Cost cost;
        RAFTBUS_STATE(key, command, cost);
    };

    static constexpr std::uint64_t kWindowMin = 16, kWindowMax = 512;  // steps on keys
    static constexpr std::uint64_t kFirstCommands = 4;
    static constexpr std::uint64_t kBytesMin = 64 << 10, kFirstBytes = 256 << 10;
    static constexpr Duration kSlow = std::chrono::milliseconds(250);
    static constexpr Duration kAbandonedFor = std::chrono::seconds(10);

    WritePacer(const InFlight& in_flight, Target target);

    bool holds_writes() const { return !waiting_.empty(); }
    // Returns true if the pacer needs to learn of committing().
    bool needs_samples() const { return sum_.steps > 0 || holds_writes(); }
    // Returns the time since the oldest unfinished batch was proposed, or zero.
    Duration oldest_age(Moment now) const {
        return proposed_.empty() ? Duration::zero() : now - proposed_.front().at;
    }
    // Returns the stage that limits a steady backlog, or `none` if there is no such backlog.
    Incident::Reason bottleneck() const;
    bool makes_progress(Moment now) const { return now - last_applied_ <= 2 * late(); }

    // Returns true if a new write may be proposed at once.
    bool admits(RequestKey key, Cost cost) const {
        return fits(cost) && (waiting_.empty() || may_pass(key, cost));
    }
    // Decides whether a write that was not admitted is refused. Otherwise, call hold().
    bool refuses(RequestKey key, Moment now);
    void hold(Write write) { waiting_.add(std::move(write), in_flight_); }
    // Takes the next waiting write if the windows have room for it.
    std::optional<Write> release(Moment now);
    // Returns true if a write that was just released would miss its deadline.
    bool too_late(RequestKey key, Moment now) const;

    // A write has joined that batch, which is the newest.
    void proposed(BatchNumber batch, Cost cost, Moment now) {
        if (proposed_.empty() || proposed_.back().batch != batch) begin_batch(batch, now);
        proposed_.back().own.add(cost);
        sum_.add(cost);
        proposed_.back().ahead = sum_;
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
    void on_applied(LogIndex index) { applied_ = std::max(applied_, index); }
    // Discards the measurements, because a wait for a leader does not show the capacity.
    void on_leader_changed(Moment now);

private:
    struct Load {
        std::uint64_t writes = 0, steps = 0, bytes = 0;
        void add(Cost cost) {
            ++writes;
            steps += cost.steps;
            bytes += cost.bytes;
        }
        RAFTBUS_STATE(writes, steps, bytes);
    };
    struct Proposed {
        BatchNumber batch;
        Moment at;
        LogIndex applied;  // The last entry that was applied at that time.
        Load own = {};
        Load ahead = {};                // The batch, and those that were unfinished before it.
        Duration committing = {};       // The part of its latency in which nothing was applied.
        ProposalNumber abandoned = {};  // It is zero unless a client has stopped waiting.
        RAFTBUS_STATE(batch, at, applied, own, ahead, committing, abandoned);
    };

    bool fits(Cost cost) const {
        return (cost.steps == 0 || sum_.steps == 0 || sum_.steps + cost.steps <= step_window_) &&
               sum_.bytes < byte_window_;
    }
    Duration late() const { return kSlow + unloaded_latency_; }
    bool may_pass(RequestKey key, Cost cost) const;
    void begin_batch(BatchNumber batch, Moment now);
    void adapt_steps(const Proposed& done, Moment now);
    void adapt_bytes(const Proposed& done, Moment now);

    const InFlight& in_flight_;
    const Target target_;
    ConnectionQueue<Write> waiting_;
    std::vector<Proposed> proposed_;  // In the order of their numbers.
    Load sum_;                        // The sum over proposed_.
    std::uint64_t step_window_;
    std::uint64_t byte_window_ = kFirstBytes;
    bool awaits_bytes_ = false;    // The next waiting write has found the window of bytes full.
    Moment byte_window_used_;      // The last time at which a load needed that window.
    Duration unloaded_latency_{};  // The part of the latency that no smaller window removes.
    LogIndex applied_;
    Moment last_applied_, last_step_applied_;
    bool commit_dominates_ = false;  // The last batch has mostly waited for its commit.
    BacklogForecast forecast_;
    RAFTBUS_STATE(waiting_, proposed_, sum_, step_window_, byte_window_, awaits_bytes_,
                  byte_window_used_, unloaded_latency_, applied_, last_applied_, last_step_applied_,
                  commit_dominates_, forecast_);
};

}  // namespace raftbus
