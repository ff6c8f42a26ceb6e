// SPDX-License-Identifier: MPL-2.0
// history_view: the history from some position to the applied index, as an immutable value that any
// thread may read; and the reading of its changes in order.
#pragma once

#include "storage/kv/history/segment.hpp"
#include "storage/kv/key_interval.hpp"

namespace raftbus {

// The place at which a range deletion is still adding its records.
struct HistoryGap {
    KeyInterval keys;
    LogIndex revision;
};

struct HistoryView {
    LogIndex first;                     // All changes after this revision were kept.
    std::vector<SegmentInfo> segments;  // These are on disk, the oldest first.
    std::vector<SharedPage> pages;      // These are in memory, and follow the segments.
    ChangePosition end;                 // The position after the applied index.
    // If it is set, the view lacks changes of these keys, and so is invalid for them from that
    // revision on. The last `pages_after_gap` pages follow the missing changes.
    std::optional<HistoryGap> gap = {};
    std::size_t pages_after_gap = 0;

    // These methods return the index of the segment or page that holds the first change at or after
    // `position`, or of the one before it. They return the size if no such change is among them.
    std::size_t segment_at(const ChangePosition& position) const;
    std::size_t page_at(const ChangePosition& position) const;
    // Returns the position at which the successor of a segment begins.
    ChangePosition end_of_segment(std::size_t index) const;
};

// The changes that one reader needs.
struct WantedChanges {
    KeyInterval keys;
    ChangePosition from = {};
    bool values = true, previous = true;  // It needs the new and the replaced values.
};

// Pages with the wanted changes from `begin` to `end`. The pages may also hold other changes.
struct HistoryPiece {
    ChangePosition begin, end;
    std::vector<SharedPage> pages = {};
    bool has_previous = true;  // False means that the records do not say what they have replaced.

    // Calls use(record, position) for the changes from `from` on, until it returns false. Returns
    // the position of the change for which it did, or else `end`.
    template <class Use>
    ChangePosition each(const ChangePosition& from, const Use& use) const {
        for (const SharedPage& page : pages) {
            ChangePosition at = page->start;
            const bool whole = page->each([&](const ChangeRecord& record, std::size_t) {
                at.enter(record.revision);
                if (at >= from && !use(record, at)) return false;
                ++at.offset;
                return true;
            });
            if (!whole) return at;
        }
        return end;
    }
};

// Reads pages from `from` on until they and the wanted values have `bytes_max`, and at least one
// page if any is left. Throws SegmentMissing or StateDamaged.
HistoryPiece read_piece(const HistoryView& view, SegmentSource& source, const ChangePosition& from,
                        std::uint64_t bytes_max,
                        const std::vector<WantedChanges>& wanted = {WantedChanges()});
// Returns the same piece, or nullopt if that requires the disk.
std::optional<HistoryPiece> piece_in_memory(const HistoryView& view, const ChangePosition& from,
                                            std::uint64_t bytes_max,
                                            const std::vector<WantedChanges>& wanted);

}  // namespace raftbus
