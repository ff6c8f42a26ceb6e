// SPDX-License-Identifier: MPL-2.0
// history_write: one job that brings the segments on disk up to date.
//
// The job never waits for disk space. It gives up the oldest segments instead, and if that is not
// enough, the new ones too. It also gives up a segment that needs a damaged value.
// Must not know: the limits, and the thread on which it runs.
#pragma once

#include <map>

#include "storage/kv/history/history_damage.hpp"
#include "storage/kv/history/segment.hpp"

namespace raftbus {

struct HistoryWrite {
    // If set, the segments up to this number are removed.
    std::optional<std::uint64_t> obsolete_through;
    // If set, the segments above this number are removed, because a crash may have left them.
    std::optional<std::uint64_t> stale_after;
    std::deque<std::uint64_t> kept;  // The numbers of the other segments, the oldest first.
    std::vector<NewSegment> added;
    // The size of the value files that become free with each segment, and of those that already
    // are. They leave the disk only after the job.
    std::map<std::uint64_t, std::uint64_t> file_bytes;
    std::uint64_t freed_soon = 0;

    // The results. The pages before `given_up` are lost, and the other added pages are durable.
    std::uint64_t given_up = 0;
    std::optional<HistoryDamaged> damage;  // A segment was given up for this reason.
    bool removed = true;                   // All removals have succeeded.

    // Throws DiskFailed or StateDamaged.
    void run(SegmentStore& store);

private:
    bool add(SegmentStore& store, const NewSegment& segment);
    bool make_space(SegmentStore& store, std::uint64_t bytes);
    void give_up_through(SegmentStore& store, std::uint64_t segment);
};

}  // namespace raftbus
