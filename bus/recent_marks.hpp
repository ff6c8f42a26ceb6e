// SPDX-License-Identifier: MPL-2.0
// recent_marks: an actor's latest marks, which give `trace last` its requests and expiries.
#pragma once

#include <deque>
#include <mutex>
#include <string>
#include <vector>

#include "messages/envelope.hpp"
#include "messages/mark_facts.hpp"

namespace raftbus {

// Keeps the newest marks, also while nobody listens to the trace.
//
// Invariants: the kept marks cost at most kBytesMax. wants() is true only while a budget of
// kBurstBytes lasts, which refills by kBytesPerSecond. Formatting a mark is expensive,
// so a busy gateway formats only the marks of a few dozen requests per second.
// One thread calls wants() and add(); any thread may call contents().
class RecentMarks {
public:
    static constexpr std::size_t kBytesMax = 3 << 20;
    static constexpr std::size_t kBurstBytes = 640 << 10;
    static constexpr std::size_t kBytesPerSecond = 24 << 10;

    struct Mark {
        Moment when;
        MessageId handling;  // The message that the actor was handling.
        RequestId request;
        std::string text;
        MarkFacts facts;
        ActorName actor = ActorName::gateway;
    };
    struct Contents {
        std::vector<Mark> marks;  // The oldest comes first.
        Moment complete_since;    // Earlier marks may be missing; 0 if no mark is missing.
    };

    bool wants(Moment now) const { return spent_ < kBurstBytes || now >= second_end_; }
    // Ignores the mark unless wants(mark.when) is true.
    void add(Mark mark);
    Contents contents() const;

private:
    std::size_t spent_ = 0;  // The part of the budget that has not been refilled yet.
    Moment second_end_;

    mutable std::mutex mutex_;  // Guards the members below.
    std::deque<Mark> marks_;
    std::size_t bytes_ = 0;  // The cost of marks_.
    Moment complete_since_;
};

}  // namespace raftbus
