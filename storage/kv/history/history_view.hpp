// SPDX-License-Identifier: MPL-2.0
// history_view: the history from some position to the applied index, as an immutable value that any
// thread may read; and the reading of its changes in order.
#pragma once

#include "storage/kv/history/segment.hpp"

namespace raftbus {

struct HistoryView {
    LogIndex first;                     // All changes after this revision were kept.
    std::vector<SegmentInfo> segments;  // These are on disk, the oldest first.
    std::vector<SharedPage> pages;      // These are in memory, and follow the segments.
    HistoryPosition end;                // The position after the applied index.

    // These methods return the index of the segment or page that holds the first change at or after
    // `position`, or of the one before it. They return the size if no such change is among them.
    std::size_t segment_at(const HistoryPosition& position) const;
    std::size_t page_at(const HistoryPosition& position) const;
    // Returns the position at which the successor of a segment begins.
    HistoryPosition end_of_segment(std::size_t index) const;
};

// Pages with all changes from `begin` to `end`. The first page may also hold earlier changes.
struct HistoryPiece {
    HistoryPosition begin, end;
    std::vector<SharedPage> pages;

    // Calls use(record, position) for the changes from `from` on, until it returns false. Returns
    // the position of the change for which it did, or else `end`.
    template <class Use>
    HistoryPosition each(const HistoryPosition& from, const Use& use) const {
        for (const SharedPage& page : pages) {
            HistoryPosition at = page->start;
            const bool whole = page->each([&](const ChangeRecord& record, std::size_t) {
                at.enter(record.revision);
                if (at >= from && !use(record, at)) return false;
                ++at.ordinal;
                return true;
            });
            if (!whole) return at;
        }
        return end;
    }
};

// Reads pages from `from` on until they have `bytes_max`, and at least one page if any is left.
// Only a position inside a segment needs the source. Throws SegmentMissing or StateDamaged.
HistoryPiece read_piece(const HistoryView& view, SegmentSource& source, const HistoryPosition& from,
                        std::uint64_t bytes_max);

}  // namespace raftbus
