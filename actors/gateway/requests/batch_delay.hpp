// SPDX-License-Identifier: MPL-2.0
// batch_delay: decides when a gateway lets a small batch grow instead of proposing it.
//
// A commit costs the cluster nearly the same for one write as for dozens. While proposals take much
// longer than the fastest recent one, they wait in queues, and more proposals only lengthen those
// queues. The gateway then keeps one small proposal outstanding at a time. A distant leader or a
// slow disk also slows the fastest proposal, so neither delays a batch.
//
// The delay is off by default. With 256 writers of Kubernetes, and with SETs on 96 connections, a
// delay of 10 ms saves no CPU time on three nodes that share two cores.
//
// Invariant: a batch waits only while a proposal is outstanding, and for at most the delay.
// Owns: the measurements, which time one proposal at a time. Must not know: what a batch contains.
#pragma once

#include <algorithm>
#include <optional>

#include "actors/options.hpp"

namespace raftbus {

struct BatchDelayOptions {
    Duration delay = 0ms;  // A batch waits for at most this long; 0 turns the delay off.
    // Proposals are congested if they take twice as long as the fastest one, plus this margin.
    Duration margin = 2ms;
    RAFTBUS_STATE(delay, margin);
};

class BatchDelay {
public:
    // A batch of either size is worth a commit of its own.
    static constexpr std::size_t kLargeCommands = 64, kLargeBytes = 256 << 10;
    // The fastest proposal is remembered for one to two periods in which proposals were applied.
    static constexpr Duration kPeriod = 30s;

    explicit BatchDelay(const BatchDelayOptions& options) : options_(options) {}

    // Returns how much longer a batch should wait if a proposal is outstanding; zero if it should
    // be proposed now.
    Duration wait_for(std::size_t commands, std::size_t bytes, Moment now) const {
        if (commands >= kLargeCommands || bytes >= kLargeBytes || !congested()) return {};
        return std::max(last_proposed_ + options_.delay - now, Duration::zero());
    }

    // Returns the proposal whose duration is being measured, or zero.
    ProposalNumber timed() const { return timed_; }
    // Records a new proposal. If `timed` is true, it replaces the one that is being measured.
    void proposed(ProposalNumber proposal, bool timed, Moment now) {
        last_proposed_ = now;
        if (!timed) return;
        timed_ = proposal;
        timed_since_ = now;
    }
    void applied(ProposalNumber proposal, Moment now) {
        if (!timed_ || proposal != timed_) return;
        timed_ = {};
        const Duration took = now - timed_since_;
        if (!times_) times_ = {took, took, took, now};
        if (now - times_->period_began >= kPeriod)
            times_ = {times_->average, took, times_->fastest, now};
        times_->fastest = std::min(times_->fastest, took);
        times_->average += (took - times_->average) / 4;
    }
    // Discards the measurements, because another leader is at another distance.
    void reset() {
        timed_ = {};
        times_.reset();
    }

private:
    struct Times {
        Duration average;                  // A moving average, in which the latest times dominate.
        Duration fastest, fastest_before;  // The minimum of this period, and of the previous one.
        Moment period_began;
        RAFTBUS_STATE(average, fastest, fastest_before, period_began);
    };

    bool congested() const {
        return times_ && times_->average > 2 * std::min(times_->fastest, times_->fastest_before) +
                                               options_.margin;
    }

    const BatchDelayOptions options_;
    Moment last_proposed_;
    ProposalNumber timed_;
    Moment timed_since_;
    std::optional<Times> times_;  // It is empty until a proposal to this leader has been timed.
    RAFTBUS_STATE(last_proposed_, timed_, timed_since_, times_);
};

}  // namespace raftbus
