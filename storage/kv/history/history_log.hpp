// SPDX-License-Identifier: MPL-2.0
// history_log: the pages of the history: the newest in memory, the others in segments on disk.
//
// Segments are written independently of flushes, so even one huge revision needs bounded memory.
// After a crash, the segments beyond the last flush are removed, and the replay writes them again.
//
// Owns: which pages exist, where they are, and the jobs that write and remove them. Must not know:
// how long changes are kept.
#pragma once

#include "storage/kv/history/history_view.hpp"
#include "storage/kv/history/history_write.hpp"
#include "storage/kv/history/referenced_files.hpp"

namespace raftbus {

class HistoryLog {
public:
    // Pages are written once they have `write_bytes` together. `files` may be null.
    HistoryLog(std::uint64_t write_bytes, const ValueFiles* files)
        : write_bytes_(write_bytes), files_(files) {}
    // Adapts the size of segments to a limit of the history's size; 0 means no limit.
    void fit(std::uint64_t bytes_max);

    // Revisions never fall. Returns the size of the record.
    std::uint64_t append(const ChangeRecord& record, const ChangePlaces& places);
    // Leaves a gap for the remaining records of a deletion, which append_to_gap() takes. The
    // records that append() takes meanwhile stay in memory until the gap is closed.
    void open_gap(HistoryGap gap);
    std::uint64_t append_to_gap(const ChangeRecord& record, const ChangePlaces& places);
    void close_gap();
    const HistoryGap* gap() const { return gap_ ? &*gap_ : nullptr; }
    std::uint64_t bytes_after_gap() const { return gap_ ? gap_->bytes : 0; }
    // Returns the revision of the newest change, which may have been dropped.
    LogIndex last() const { return tail_.next.revision; }

    // These two methods concern the oldest segment, or the oldest page if no segment is left. The
    // log must not be empty. They return the revision of its last change.
    LogIndex oldest_ends_at() const;
    LogIndex drop_oldest();
    // Drops the pages before that number. Returns the last revision among them, or 0.
    LogIndex drop_before(std::uint64_t page);

    bool empty() const { return segments_.empty() && pages_.empty(); }
    std::size_t segments() const { return segments_.size(); }
    // Returns the size of the history, including the value files that it keeps.
    std::uint64_t bytes() const { return bytes_ + files_.bytes(); }
    const ReferencedFiles& files() const { return files_; }
    std::uint64_t memory_bytes() const { return memory_bytes_; }
    // These two methods return true if the disk is so far behind that nothing should be appended,
    // by a command or to the gap. A gap's pages delay no command, because a long flush follows
    // them.
    bool backlogged() const { return !gap_ && is_backlog(memory_bytes_ - closed_gap_bytes_); }
    bool gap_backlogged() const { return is_backlog(memory_bytes_); }

    // Returns the number of changes in the pages from `from` on, counted until it exceeds `most`.
    // Returns nullopt if some of them are only on disk.
    std::optional<std::uint64_t> changes_in_memory(const ChangePosition& from,
                                                   std::uint64_t most) const;
    // Returns the segments and pages that may hold changes from revision `from` on.
    HistoryView view(LogIndex from) const;

    // Ends the current page and its segment, for a flush. Returns the number of the next page.
    std::uint64_t seal();
    // Makes the next write check the free space, even if it has no pages.
    void check_space() { space_check_due_ = !segments_.empty(); }
    // Makes the next write remove the segments that are no longer part of the history.
    void remove_obsolete() { removal_due_ = true; }
    bool wants_write() const;
    // Hands out the pages up to the last seal(), or all complete pages. Writes must run and end in
    // the order in which they were begun.
    std::shared_ptr<HistoryWrite> begin_write(bool sealed_only);
    // Returns the last revision that the write has given up, or 0.
    LogIndex end_write(const HistoryWrite& write);

    // Continues after the pages that a flush has named, and finds the segments with changes after
    // `first`. The search ends at a segment that is absent or damaged.
    struct Opened {
        LogIndex first;  // No change after this revision is missing.
        std::optional<HistoryDamaged> damage = {};
    };
    Opened open(SegmentSource& source, std::uint64_t end_page, LogIndex last, LogIndex first);

private:
    static constexpr std::uint64_t kWritesInMemory = 3;

    using Pages = std::deque<std::shared_ptr<HistoryPage>>;
    // The end of a sequence of pages.
    struct Tail {
        ChangePosition next;  // The position after the newest change.
        bool open = false;    // The last page takes further records.
    };
    struct Gap : HistoryGap {
        Pages pages;  // These follow the gap.
        Tail tail;
        std::uint64_t bytes = 0;  // The size of those pages.
    };

    std::uint64_t append_to(Pages& pages, Tail& tail, const ChangeRecord& record,
                            const ChangePlaces& places) const;
    bool is_backlog(std::uint64_t bytes) const { return bytes / kWritesInMemory >= write_bytes_; }
    void count(std::uint64_t bytes);

    std::uint64_t end_page() const { return first_in_memory_ + pages_.size(); }
    void release_pages_before(std::uint64_t page);
    std::uint64_t first_page_in_reach(std::uint64_t begin_page) const;
    NewSegment next_segment(std::uint64_t end);

    std::uint64_t write_bytes_, segment_bytes_ = write_bytes_;
    // A new segment refers only to values that this much of the newest history has written.
    std::uint64_t reach_bytes_ = UINT64_MAX;

    // The segments include those that are being written, whose pages are still in memory.
    std::deque<SegmentInfo> segments_;
    Pages pages_;                         // The pages that are not durable yet.
    std::uint64_t first_in_memory_ = 0;   // The number of the first of these pages.
    std::uint64_t first_unassigned_ = 0;  // The first page that is in no segment.
    LogIndex before_unassigned_;          // The last revision before that page.
    std::uint64_t sealed_ = 0;            // A segment must end before this page.
    Tail tail_;
    std::optional<Gap> gap_;
    std::uint64_t bytes_ = 0, memory_bytes_ = 0, unassigned_bytes_ = 0;
    std::uint64_t closed_gap_bytes_ = 0;  // The part of memory_bytes_ from before close_gap().
    ReferencedFiles files_;

    bool removal_due_ = false;      // Segments were dropped, and are still on disk.
    bool space_check_due_ = false;  // See check_space().
    bool cleaned_ = false;          // The segments that a crash may have left were removed.
};

}  // namespace raftbus
