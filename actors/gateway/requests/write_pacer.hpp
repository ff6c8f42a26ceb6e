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
#include <deque>
#include <map>
#include <optional>
#include <string>

#include "actors/gateway/requests/in_flight.hpp"
#include "messages/protocol/route.hpp"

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
        return steps == 0 ? !waiting_.contains(client_of(route)) : waiting_.empty() && fits(steps);
    }
    void hold(std::string_view route, Write write, const InFlight& in_flight) {
        if (++held_ > InFlight::kPruneFrom + 2 * in_flight.size()) prune(in_flight);
        waiting_[std::string(client_of(route))].push_back(std::move(write));
    }
    // Takes the next waiting write if the window has room for it.
    std::optional<Write> release(const InFlight& in_flight) {
        while (!waiting_.empty()) {
            auto client = waiting_.upper_bound(last_client_);
            if (client == waiting_.end()) client = waiting_.begin();
            const bool awaited = in_flight.has(client->second.front().key);
            if (awaited && !fits(client->second.front().steps)) return std::nullopt;
            Write write = std::move(client->second.front());
            client->second.pop_front();
            if (awaited && write.steps > 0) last_client_ = client->first;
            if (client->second.empty()) waiting_.erase(client);
            if (awaited) return write;
        }
        return std::nullopt;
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
    void prune(const InFlight& in_flight) {
        held_ = 0;
        for (auto& [client, writes] : waiting_)
            std::erase_if(writes, [&](const Write& write) { return !in_flight.has(write.key); });
        std::erase_if(waiting_, [](const auto& client) { return client.second.empty(); });
    }

    std::map<std::string, std::deque<Write>, std::less<>> waiting_;  // by connection; none is empty
    std::string last_client_;  // the connection that had the last turn
    std::size_t held_ = 0;     // since the last prune
    std::map<BatchNumber, Proposed> proposed_;
    std::uint64_t steps_ = 0;  // the sum over proposed_
    std::uint64_t window_ = kWindowMin;
    Moment last_finished_;
    RAFTBUS_STATE(waiting_, last_client_, held_, proposed_, steps_, window_, last_finished_);
};

}  // namespace raftbus
