// SPDX-License-Identifier: MPL-2.0
// scan_scheduler: decides when the state machine gets the reads that can take long.
//
// Each scan first gets a short trial, in a group with others. Scans that prove long then run one
// after the other, so that those that begin also finish. Connections take turns in both phases, and
// a scan that is too late at its turn is refused.
//
// Invariant: an ordinary read waits for at most one turn of each of a few groups of scans.
// Must not know: how a read is confirmed, sent or answered.
#pragma once

#include <vector>

#include "actors/context.hpp"
#include "actors/gateway/reads/read.hpp"
#include "actors/gateway/reads/waiting_reads.hpp"
#include "actors/gateway/requests/replies.hpp"
#include "base/service_time.hpp"

namespace raftbus {

class ScanScheduler {
public:
    ScanScheduler(const Context& context, const InFlight& in_flight, Replies& replies,
                  WaitingReads& waiting)
        : context_(context), in_flight_(in_flight), replies_(replies), waiting_(waiting) {}

    // Moves the scans among `reads` to their queues, and to the front if they are resumed.
    void take_scans(std::vector<ClientRead>& reads, bool resumed);

    // For the next two methods, `phase` is `scanning` or `long_scan`.
    // Returns true if scans wait, and one more group may join the `running` groups of that phase.
    bool has_group(ReadKind kind, ReadPhase phase, std::size_t running);
    // The group is empty if all waiting scans have been answered or refused.
    ReadGroup next_group(ReadKind kind, ReadPhase phase);

    // Measures the time that the group has needed, if it consists of scans.
    void on_answers(const ReadGroup& group, const StateRead& state);
    // Returns true if these unfinished long scans continue without waiting for another turn.
    bool keeps_turn(const ReadGroup& unfinished) const;
    // Returns true if a scan was refused for overload just now.
    bool overloaded() const { return context_.now() < overloaded_until_; }

private:
    WaitingReads::Queue& queue_for(ReadKind kind, ReadPhase phase);

    const Context& context_;
    const InFlight& in_flight_;
    Replies& replies_;
    WaitingReads& waiting_;
    PhaseTable<ServiceTime> times_;
    Moment overloaded_until_;
    RAFTBUS_STATE(times_, overloaded_until_);
};

}  // namespace raftbus
