// SPDX-License-Identifier: MPL-2.0
// skipped_revisions: the runs of revisions that an import, a mirror or a restore has skipped. A
// limit on the number of revisions must not count them. A value.
//
// Invariant: the runs are in ascending order, and do not overlap.
#pragma once

#include <algorithm>
#include <vector>

#include "base/types.hpp"
#include "storage/commands/numbers.hpp"

namespace raftbus {

class SkippedRevisions {
public:
    // The revisions after `after`, up to and including `last`, follow all earlier runs.
    void add(LogIndex after, LogIndex last) { runs_.push_back({after, last}); }
    void forget_through(LogIndex revision) {
        while (!runs_.empty() && runs_.front().last <= revision) runs_.erase(runs_.begin());
    }

    // Returns the revision after which `count` were assigned up to `newest`; 0 if there are fewer.
    // No run may end after `newest`.
    LogIndex count_back(LogIndex newest, std::uint64_t count) const {
        for (auto run = runs_.rbegin();
             run != runs_.rend() && newest.value - run->last.value < count; ++run) {
            count -= newest.value - run->last.value;
            newest = run->after;
        }
        return LogIndex(newest.value - std::min(newest.value, count));
    }

    // Returns the end of the last run that overlaps the revisions from `first` to `last`, or 0.
    LogIndex end_of_overlap(LogIndex first, LogIndex last) const {
        const auto run = std::ranges::find_if(runs_.rbegin(), runs_.rend(),
                                              [&](const Run& one) { return one.after < last; });
        return run != runs_.rend() && run->last >= first ? run->last : LogIndex();
    }

    // The runs end their record, where earlier releases neither write nor read them.
    void append_to(std::string& out) const {
        if (runs_.empty()) return;
        append_varint(out, runs_.size());
        for (const auto& [after, last] : runs_) {
            append_varint(out, after.value);
            append_varint(out, last.value);
        }
    }
    void read_from(VarintReader& in) {
        for (std::uint64_t left = in.done() ? 0 : in.number(); left > 0 && in.ok(); --left)
            runs_.push_back({LogIndex(in.number()), LogIndex(in.number())});
    }

private:
    struct Run {
        LogIndex after, last;
    };
    std::vector<Run> runs_;
};

}  // namespace raftbus
