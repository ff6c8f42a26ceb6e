// SPDX-License-Identifier: MPL-2.0
// watch_cursor: how far one watch has got.
//
// The position counts the changes of a revision. The sources do not list the same changes: a
// history without limits records only pinned keys, and a long deletion leaves a gap in the offsets.
// A cursor that changes its source inside a revision therefore reads that revision again, and skips
// as many of the watch's own changes as it has passed before.
//
// Invariant: each change of the watch is passed exactly once. Must not know: keys, events.
#pragma once

#include <algorithm>
#include <cstdint>
#include <utility>

#include "base/check.hpp"
#include "storage/commands/changes.hpp"

namespace raftbus {

enum class PastSource : std::uint8_t { log, history };

class WatchCursor {
public:
    explicit WatchCursor(LogIndex revision = {}) : next_{revision} {}

    // Returns the position of the first change that was not read.
    const ChangePosition& next() const { return next_; }
    LogIndex revision() const { return next_.revision; }

    // The next piece comes from that source.
    void read_from(PastSource source) {
        if (std::exchange(source_, source) != source) rewind();
    }
    // Returns to the start of the revision, because the offsets of the source have changed.
    void rewind() {
        next_.offset = 0;
        own_.read = 0;
    }
    // Reads a change that the watch wants. Returns false if it was passed before a rewind.
    bool pass(const ChangePosition& at) {
        CHECK(at >= next_, "a change before the cursor was read already");
        if (own_.revision != at.revision) own_ = {at.revision};
        if (++own_.read <= own_.passed) return false;
        own_.passed = own_.read;
        return true;
    }
    // All changes before `reached` have been read.
    void advance_to(const ChangePosition& reached) { next_ = std::max(next_, reached); }

private:
    // The watch's own changes in one revision. `read` restarts with each rewind.
    struct OwnChanges {
        LogIndex revision;
        std::uint64_t read = 0, passed = 0;
    };

    ChangePosition next_;
    PastSource source_ = PastSource::log;
    OwnChanges own_;
};

}  // namespace raftbus
