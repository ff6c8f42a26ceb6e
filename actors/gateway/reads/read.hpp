// SPDX-License-Identifier: MPL-2.0
// read: a client's read in the gateway, and its phases. A read can end in any phase.
//
//   arrived --+------------------------> reading ----+
//             +--> awaits_place -------> reading ----+
//             +--> awaits_scan --------> scanning ---+--> deferred
//             +--> awaits_long_scan ---> long_scan --+
//
// An ordinary GET takes the first line. A read that is about to be sent enters awaits_room if its
// client is behind. From there, or after an incomplete answer, it chooses one of the lines again.
#pragma once

#include <array>
#include <utility>
#include <vector>

#include "actors/gateway/requests/in_flight.hpp"
#include "base/check.hpp"
#include "messages/local/reads.hpp"

namespace raftbus {

// What a read is answered from. Each kind has its own limits, because only confirmed reads wait
// for a state that lags.
enum class ReadKind : std::uint8_t {
    confirmed,  // the state once it has reached the index that the leader named
    local,      // whatever this node has applied
};
inline constexpr std::array kReadKinds{ReadKind::confirmed, ReadKind::local};

enum class ReadPhase : std::uint8_t {
    arrived,  // The read waits for the end of the burst and, unless it is local, for the leader.
    // In these phases, the read is in its connection's queue (WaitingReads).
    awaits_place,      // The state machine has too many groups of ordinary reads.
    awaits_room,       // The client has too many unread replies.
    awaits_scan,       // The read may take a whole turn of the state machine.
    awaits_long_scan,  // The read has proved to need many turns.
    // In these phases, the read is in a group at the state machine. The groups of each phase count
    // against a limit of their own.
    reading,
    scanning,
    long_scan,
    deferred,  // The read waits for the disk or a deletion. These groups have no limit.
};

constexpr bool may_change(ReadPhase from, ReadPhase to) {
    using enum ReadPhase;
    if (from == awaits_scan) return to == scanning;
    if (from == awaits_long_scan) return to == long_scan;
    if (to == deferred) return from >= reading;
    return to != arrived && to != scanning && to != long_scan;
}

struct ClientRead {
    RequestKey key;
    Query query;
    ReadKind kind = ReadKind::confirmed;
    ReadPhase phase = ReadPhase::arrived;
    bool refusable = false;  // The read is a scan whose refusal would waste no considerable work.
    LogIndex at = {};        // The read is answered once this index is applied.

    void enter(ReadPhase next) {
        CHECK(may_change(phase, next));
        phase = next;
    }
    RAFTBUS_STATE(key, query, kind, phase, refusable, at);
};

// Reads of one kind that share a message, and then have the same phase.
struct ReadGroup {
    std::vector<ClientRead> reads = {};
    RequestId request = {};  // Traces follow this request, if there is one.
    bool traced = false;     // `request` has asked for a trace.
    bool dropped = false;    // A DropRead was sent.
    Moment began = {};       // The time at which these scans left their queue.

    ReadKind kind() const { return reads.front().kind; }
    ReadPhase phase() const { return reads.front().phase; }
    void enter(ReadPhase next) {
        for (ClientRead& read : reads) read.enter(next);
    }
    RAFTBUS_STATE(reads, request, traced, dropped, began);
};

// One value for each kind and phase.
template <class Value>
class PhaseTable {
public:
    Value& operator[](ReadKind kind, ReadPhase phase) {
        return values_[std::to_underlying(kind)][std::to_underlying(phase)];
    }
    const Value& operator[](ReadKind kind, ReadPhase phase) const {
        return values_[std::to_underlying(kind)][std::to_underlying(phase)];
    }

private:
    static constexpr std::size_t kPhases = std::to_underlying(ReadPhase::deferred) + 1;
    std::array<std::array<Value, kPhases>, kReadKinds.size()> values_{};
    RAFTBUS_STATE(values_);
};

}  // namespace raftbus
