// SPDX-License-Identifier: MPL-2.0
#include "storage/kv/history/history_write.hpp"

namespace raftbus {

void HistoryWrite::run(SegmentStore& store) {
    if (obsolete_through) removed = store.remove_segments(0, *obsolete_through);
    if (stale_after) removed = store.remove_segments(*stale_after + 1, UINT64_MAX) && removed;
    if (added.empty() && !kept.empty()) make_space(store, 0);
    for (const NewSegment& segment : added) {
        const SegmentInfo& info = segment.info;
        // A stale segment that is still there may have the number of the new one.
        if (removed && make_space(store, info.bytes) && add(store, segment))
            kept.push_back(info.end_page);
        else
            give_up_through(store, info.end_page);
    }
}

// Returns false if the disk is full, or if a value that the segment copies is damaged.
bool HistoryWrite::add(SegmentStore& store, const NewSegment& segment) {
    bool written = false;
    if (const auto found = history_damage_in([&] { written = write_segment(store, segment); }))
        damage.emplace(segment.info.end_page, found->what());
    return written;
}

bool HistoryWrite::make_space(SegmentStore& store, std::uint64_t bytes) {
    while (!store.has_space_for_history(bytes, freed_soon)) {
        if (kept.empty()) return false;
        give_up_through(store, kept.front());
    }
    return true;
}

void HistoryWrite::give_up_through(SegmentStore& store, std::uint64_t segment) {
    given_up = segment;
    while (!kept.empty() && kept.front() <= segment) kept.pop_front();
    while (!file_bytes.empty() && file_bytes.begin()->first <= segment)
        freed_soon += file_bytes.extract(file_bytes.begin()).mapped();
    removed = store.remove_segments(0, segment) && removed;
}

}  // namespace raftbus
