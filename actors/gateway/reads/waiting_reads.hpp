// SPDX-License-Identifier: MPL-2.0
// waiting_reads: all reads that could be evaluated, but have to wait in the gateway.
//
// A connection has one queue in each phase, and the connections of a phase take turns. Phases and
// kinds pass each other, so a GET never waits behind a scan, nor a local read behind a confirmed
// one. Must not know: when a wait ends.
#pragma once

#include <utility>

#include "actors/gateway/reads/read.hpp"
#include "actors/gateway/requests/connection_queue.hpp"

namespace raftbus {

class WaitingReads {
public:
    using Queue = ConnectionQueue<ClientRead>;

    explicit WaitingReads(const InFlight& in_flight) : in_flight_(in_flight) {}

    // Does nothing if the read has been answered.
    void add(ClientRead read, ReadPhase phase, Queue::End end = Queue::End::back) {
        read.enter(phase);
        Queue& queue = phase == ReadPhase::awaits_room ? for_room() : in(read.kind, phase);
        queue.add(std::move(read), in_flight_, end);
    }
    Queue& in(ReadKind kind, ReadPhase phase) { return queues_[kind, phase]; }
    // Both kinds share this queue, because their replies share the client's room.
    Queue& for_room() { return in(ReadKind::confirmed, ReadPhase::awaits_room); }
    std::size_t count(ReadPhase phase) const {
        return queues_[ReadKind::confirmed, phase].size() + queues_[ReadKind::local, phase].size();
    }

private:
    const InFlight& in_flight_;
    PhaseTable<Queue> queues_;
    RAFTBUS_STATE(queues_);
};

}  // namespace raftbus
