// SPDX-License-Identifier: MPL-2.0
// clock_marks: a coarse map from the state's clock to revisions, so that the time limit of the
// history needs no read from the disk. A value.
//
// A new mark covers 1/128 of the time that all marks span. The limit is therefore exact to within
// one percent, and the number of marks grows only with the logarithm of that time.
#pragma once

#include <algorithm>
#include <deque>

#include "base/types.hpp"
#include "storage/commands/numbers.hpp"

namespace raftbus {

class ClockMarks {
public:
    // Notes a change. Neither the revision nor the clock may fall. Unless `revisions_kept` is 0, a
    // mark also covers only a small part of that many revisions.
    void add(LogIndex revision, WallTime clock, std::uint64_t revisions_kept = 0) {
        constexpr std::int64_t kMarksPerSpan = 128;
        constexpr std::uint64_t kRevisionsPerMarkMin = 64;
        const bool full =
            revisions_kept > 0 &&
            revision > opened_at_ + std::max(revisions_kept / kMarksPerSpan, kRevisionsPerMarkMin);
        if (marks_.empty() || clock > open_until_ || full) {
            opened_at_ = revision;
            const std::int64_t span = marks_.empty() ? 0 : clock.value - marks_.front().clock.value;
            open_until_ = WallTime(clock.value + span / kMarksPerSpan);
            marks_.emplace_back();
        }
        marks_.back() = {revision, clock};
    }
    // Returns a revision up to which all changes are older than `time`; 0 if none is known.
    LogIndex older_than(WallTime time) const {
        LogIndex found;
        for (auto mark = marks_.begin(); mark != marks_.end() && mark->clock < time; ++mark)
            found = mark->revision;
        return found;
    }
    // Returns the revision of the last mark up to `revision`; 0 if there is none.
    LogIndex round_down(LogIndex revision) const {
        const auto later = std::ranges::upper_bound(marks_, revision, {}, &Mark::revision);
        return later == marks_.begin() ? LogIndex() : std::prev(later)->revision;
    }

    // Forgets the marks up to `revision`, and returns the clock of the last one; 0 if there is
    // none.
    WallTime forget_through(LogIndex revision) {
        WallTime last;
        for (; !marks_.empty() && marks_.front().revision <= revision; marks_.pop_front())
            last = marks_.front().clock;
        return last;
    }
    // Returns the clock of the oldest mark; 0 if there is none.
    WallTime oldest() const { return marks_.empty() ? WallTime() : marks_.front().clock; }

    void append_to(std::string& out) const {
        append_varint(out, marks_.size());
        for (const auto& [revision, clock] : marks_) {
            append_varint(out, revision.value);
            append_varint(out, static_cast<std::uint64_t>(clock.value));
        }
    }
    void read_from(VarintReader& in) {
        for (std::uint64_t left = in.number(); left > 0 && in.ok(); --left)
            marks_.push_back(
                {LogIndex(in.number()), WallTime(static_cast<std::int64_t>(in.number()))});
    }

private:
    // No change up to `revision` happened after `clock`.
    struct Mark {
        LogIndex revision;
        WallTime clock;
    };
    std::deque<Mark> marks_;
    WallTime open_until_;  // Changes up to this time join the last mark.
    LogIndex opened_at_;   // The first change of the last mark.
};

}  // namespace raftbus
