// SPDX-License-Identifier: MPL-2.0
// trace_outlet: where a worker publishes trace events, and the switch that keeps those from being
// made which no listener wants.
#pragma once

#include <algorithm>
#include <array>
#include <atomic>
#include <bit>
#include <cstdint>

#include "messages/trace.hpp"

namespace raftbus {

// Marks count as one more type of message.
inline constexpr MessageType kMarkType = kMessageCount;

// One per node, shared by its threads. An event that nobody wants costs one load.
class TraceSwitch {
public:
    // What is left of a query after actors and types. Tap 0 serves all plain subscriptions.
    struct Tap {
        std::atomic<std::uint64_t> query{0};             // its id
        std::atomic<std::uint64_t> term{0}, request{0};  // 0: all
        std::atomic<std::uint64_t> sequence{0};          // of the last event that it wanted
        std::atomic<std::uint64_t> allowed{UINT64_MAX};  // later events are left out
        std::atomic<bool> with_keys{false};              // as in TraceQuery

        bool wants(Term of_term, RequestId of_request) const {
            return (!term || term == of_term.value) && (!request || request == of_request.number);
        }
    };
    std::array<Tap, 32> taps;

    // A bit for each tap.
    std::atomic<std::uint32_t>& taps_of(ActorName actor, MessageType type) {
        return wanted_[static_cast<std::size_t>(actor)][type];
    }

    bool wants_keys(std::uint64_t query) const {
        return std::ranges::any_of(
            taps, [&](const Tap& tap) { return tap.query == query && tap.with_keys; });
    }

    // Calls publish(query, sequence) for each tap that gets such an event now.
    template <class Publish>
    void offer(ActorName actor, MessageType type, Term term, RequestId request, Publish publish) {
        for (std::uint32_t bits = taps_of(actor, type); bits != 0; bits &= bits - 1) {
            Tap& tap = taps[static_cast<std::size_t>(std::countr_zero(bits))];
            if (!tap.wants(term, request)) continue;
            if (const std::uint64_t sequence = ++tap.sequence; sequence <= tap.allowed)
                publish(tap.query.load(), sequence);
        }
    }

private:
    std::array<std::array<std::atomic<std::uint32_t>, kMarkType + 1>, kActorCount> wanted_{};
};

// One per worker.
class TraceOutlet {
public:
    virtual ~TraceOutlet() = default;
    // Never blocks; may lose the event, which leaves a gap in the sequence numbers. `query`: 0 for
    // plain subscriptions.
    virtual void publish(std::uint64_t query, const TraceEvent& event) = 0;
};

}  // namespace raftbus
