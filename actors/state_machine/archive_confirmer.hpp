// SPDX-License-Identifier: MPL-2.0
// archive_confirmer: records in the archive up to which time the archive is complete.
//
// Without that record, a restore could not tell a quiet cluster from an archive that ends early.
#pragma once

#include "actors/state_machine/ids.hpp"
#include "actors/state_machine/trail_writer.hpp"

namespace raftbus {

// Regularly asks the leader for a read index, which a quorum confirms. Every write that was
// committed before the question is at or below that index. Once the archive has the index, it is
// therefore complete up to the time of the question. The read's number is that time, so a late
// reply is still valid.
class ArchiveConfirmer {
public:
    static constexpr Duration kEvery = std::chrono::seconds(20),
                              kRetryAfter = std::chrono::seconds(2);

    ArchiveConfirmer(Context& context, TimerTable& timers, TrailWriter& writer)
        : context_(context),
          writer_(writer),
          timer_(timers, state_timer::kConfirmArchive, [this] { ask_for_leader(); }) {}

    void start() {
        if (writer_.files()) timer_.start(kRetryAfter);
    }
    void on(const ElectionReport& report) {
        if (!report.leader) return;
        const ReadNumber now(static_cast<std::uint64_t>(context_.wall_time().value));
        context_.send({report.leader, ActorName::replicator}, ReadIndex{now});
    }
    void on(const ReadIndexReply& reply) {
        if (!writer_.files()) return;
        timer_.start(kEvery);
        index_ = reply.index;
        time_ = WallTime(static_cast<std::int64_t>(reply.read.value));
    }
    // Call this method only while the state is trustworthy.
    void write_if_reached() {
        if (index_ && writer_.last() >= index_ && writer_.mark_complete(time_)) index_ = {};
    }

private:
    void ask_for_leader() {
        timer_.start(kRetryAfter);
        context_.tell(ActorName::election, AskReport{});
    }

    Context& context_;
    TrailWriter& writer_;
    Timer timer_;
    LogIndex index_;  // The confirmed index that has no mark yet, or 0.
    WallTime time_;   // The time of the question for that index.
};

}  // namespace raftbus
