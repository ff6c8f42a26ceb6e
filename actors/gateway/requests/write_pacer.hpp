// SPDX-License-Identifier: MPL-2.0
// write_pacer: slows down clients whose writes are small to send and expensive to apply.
//
// An APPEND copies a whole value, and a COUNT in a transaction visits a whole range. Every node
// must apply what is in the log before any later write, read or expiry, so only a window of such
// steps is proposed at a time. The window grows while they are applied quickly. Writes beyond it
// wait here, and so do the later writes of their connection, which keeps the order. Connections
// take turns.
//
// Owns: the window and the waiting writes. Must not know: what a write does.
#pragma once

#include <algorithm>
#include <map>
#include <optional>
#include <string>

#include "actors/gateway/requests/connection_queue.hpp"

namespace raftbus {

class WritePacer {
public:
    struct Write {
        RequestKey key;
        SharedBytes command;      // as append_command() packs it
        std::uint64_t steps = 0;  // the number of its expensive steps
        RAFTBUS_STATE(key, command, steps);
    };

    bool idle() const { return waiting_.empty() && proposed_.empty(); }

    // True if a write with that many expensive steps may be proposed at once.
    bool admits(std::string_view route, std::uint64_t steps) const {
        return steps == 0 ? !waiting_.has_connection_of(route) : waiting_.empty() && fits(steps);
    }
    void hold(Write write, const InFlight& in_flight) { waiting_.add(std::move(write), in_flight); }
    // Takes the next waiting write if the window has room for it.
    std::optional<Write> release(const InFlight& in_flight) {
        std::string last = waiting_.last_connection();
        std::optional<Write> write =
            waiting_.take_next(in_flight, [this](const Write& next) { return fits(next.steps); });
        if (write && write->steps == 0) waiting_.continue_after(std::move(last));  // It was free.
        return write;
    }

    // A write with expensive steps has joined that batch.
    void proposed(BatchNumber batch, std::uint64_t steps, Moment now) {
        if (proposed_.empty() && now - last_finished_ > kSlow) window_ = kWindowMin;
        proposed_.try_emplace(batch, Proposed{0, now}).first->second.steps += steps;
        steps_ += steps;
    }
    // A client has stopped waiting for a batch that was sent as `proposal`. Every node may still
    // have to apply the batch, so it keeps its part of the window until settled(), for at most
    // kAbandonedFor.
    void abandoned(BatchNumber batch, ProposalNumber proposal) {
        if (const auto found = proposed_.find(batch); found != proposed_.end())
            found->second.abandoned = proposal;
    }
    // The proposal was applied or refused. Zero stands for all proposals.
    void settled(ProposalNumber proposal) {
        for (auto& [batch, proposed] : proposed_)
            if (!proposal || proposed.abandoned == proposal) proposed.abandoned = {};
    }
    // Forgets the batches for which `pending(batch)` is false, and adapts the window.
    template <class Pending>
    void finish(Pending pending, Moment now) {
        std::erase_if(proposed_, [&](const auto& one) {
            const auto& [batch, proposed] = one;
            if (pending(batch) || (proposed.abandoned && now - proposed.at < kAbandonedFor))
                return false;
            const bool slow = now - proposed.at > kSlow;
            window_ =
                std::clamp(slow ? window_ / 2 : window_ + proposed.steps, kWindowMin, kWindowMax);
            steps_ -= proposed.steps;
            last_finished_ = now;
            return true;
        });
    }

    static constexpr std::uint64_t kWindowMin = 16, kWindowMax = 512;  // expensive steps
    static constexpr Duration kSlow = std::chrono::milliseconds(250);
    static constexpr Duration kAbandonedFor = std::chrono::seconds(10);

private:
    struct Proposed {
        std::uint64_t steps = 0;
        Moment at;
        ProposalNumber abandoned;  // zero unless a client has stopped waiting
        RAFTBUS_STATE(steps, at, abandoned);
    };

    bool fits(std::uint64_t steps) const {
        return steps == 0 || steps_ == 0 || steps_ + steps <= window_;
    }

    ConnectionQueue<Write> waiting_;
    std::map<BatchNumber, Proposed> proposed_;
    std::uint64_t steps_ = 0;  // the sum over proposed_
    std::uint64_t window_ = kWindowMin;
    Moment last_finished_;
    RAFTBUS_STATE(waiting_, proposed_, steps_, window_, last_finished_);
};

}  // namespace raftbus
