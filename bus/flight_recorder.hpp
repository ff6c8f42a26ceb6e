// SPDX-License-Identifier: MPL-2.0
// flight_recorder: a worker's last events, always recorded: a ring of fixed size, one cache line
// for each event.
//
// Written by the worker's thread alone, without locks; read by any thread at any time. An event
// that is overwritten while it is being read is left out.
#pragma once

#include <array>
#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "messages/trace.hpp"

namespace raftbus {

enum class FlightKind : std::uint8_t { sent, handled, timer, job };

struct FlightEvent {
    Moment when;
    FlightKind kind = FlightKind::sent;
    ActorName actor = ActorName::bus;  // this node's actor that sent or handled it
    Address other;                     // the receiver, or the sender
    std::uint32_t type = 0;            // a MessageType; of timers and jobs the id's low 24 bits
    Term term;                         // of the message
    std::uint64_t number = 0;          // of the message
    MessageId cause;                   // of the message
    RequestId request;
    VoteRefusal refusal = VoteRefusal::none;  // of the message
};

inline VoteRefusal vote_refusal_of(const AnyMessage& message) {
    if (const auto* reply = message.get_if<PreVoteReply>()) return reply->why;
    if (const auto* reply = message.get_if<RequestVoteReply>()) return reply->why;
    return VoteRefusal::none;
}

// "12.345678 n1.replicator -> n2.replicator AppendEntries term=7 #1042"
std::string to_text(NodeId node, const FlightEvent& event);
// A message that was sent or handled, with only its term and the refusal of a vote. `wall_ahead`:
// of the steady clock.
TraceEvent recalled(NodeId node, std::uint64_t sequence, const FlightEvent& event,
                    Duration wall_ahead);

class FlightRecorder {
public:
    static constexpr std::size_t kEvents = 65'536;
    static_assert((kEvents & (kEvents - 1)) == 0);

    void record(const FlightEvent& event);
    // The time before which events were overwritten; 0: none were.
    Moment covered() const;
    using Keep = std::function<bool(const FlightEvent&)>;
    // Oldest first; all, without `keep`.
    std::vector<FlightEvent> recent(const Keep& keep = {}) const;

private:
    static constexpr std::size_t kWords = 7;
    struct alignas(64) Slot {
        std::atomic<std::uint64_t> stamp{0};  // 2n+2: holds event n; odd: being written
        std::array<std::atomic<std::uint64_t>, kWords> words{};
    };
    static_assert(sizeof(Slot) == 64);
    std::optional<FlightEvent> read(std::uint64_t event) const;

    std::unique_ptr<std::array<Slot, kEvents>> slots_ =
        std::make_unique<std::array<Slot, kEvents>>();
    std::atomic<std::uint64_t> count_{0};
};

struct Recorded {
    std::vector<FlightEvent> events;  // oldest first
    Moment covered;                   // by all recorders; 0: since the start
};
// What all of a node's recorders have: from the time on that each of them still covers.
Recorded recorded_by(const std::vector<const FlightRecorder*>& recorders,
                     const FlightRecorder::Keep& keep = {});

}  // namespace raftbus
