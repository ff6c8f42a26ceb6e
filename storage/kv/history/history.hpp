// SPDX-License-Identifier: MPL-2.0
// history: every change of every key within the configured limits. It is this node's own: it is in
// no digest, and no command depends on it.
//
// Owns: the limits, the revision at which the history begins, and the record with which a flush
// names it. Must not know: the present state, who reads, threads.
#pragma once

#include "messages/settings.hpp"
#include "storage/kv/history/clock_marks.hpp"
#include "storage/kv/history/history_log.hpp"
#include "storage/kv/history/revision_holds.hpp"

namespace raftbus {

class KvTable;

class KvHistory {
public:
    static constexpr std::uint64_t kSegmentBytesMax = 16 << 20;
    // This bounds the memory of the segments' headers, and RocksDB's list of files.
    static constexpr std::size_t kSegmentsMax = 8'192;
    // While a reader holds a revision, the history may exceed its limit of bytes by this much.
    static constexpr std::uint64_t kHeldBytes = 64 << 20;
    // The names of the record that a flush writes, and of the pages of cluster version 8.
    static constexpr char kSpace = '~', kOldSpace = 'p';

    // The history keeps about three segments in memory. Without `files` it copies every value.
    explicit KvHistory(std::uint64_t segment_bytes = kSegmentBytesMax,
                       const ValueFiles* files = nullptr)
        : log_(segment_bytes, files) {}

    // ---- recording

    // Sets the limits, between two batches. Without any limit the history is dropped.
    void limit(const HistoryLimits& limits, LogIndex applied);
    bool enabled() const { return enabled_; }
    // Returns a copy whose views are valid until the history changes.
    ChangeRecord add(const ChangeRecord& record, const ChangePlaces& places = {});
    // The changes before `floor` become obsolete. With `keeps_newest`, the limits of time and
    // revisions spare the newest change, so that an idle watch can resume at its revision.
    void follow(LogIndex floor, bool keeps_newest) {
        floor_ = floor;
        keeps_newest_ = keeps_newest;
    }
    // Drops what is beyond the limits and not held.
    void trim(LogIndex applied, WallTime clock);
    // Drops the changes up to `first`.
    void begin_at(LogIndex first);

    // The revision must be readable now.
    void hold(LogIndex revision, Moment until) { holds_.hold(revision, until); }
    void release(Moment now) { holds_.release(now); }
    bool held() const { return !holds_.empty(); }

    // ---- reading

    // Returns the oldest revision as of which keys can be read.
    LogIndex first(LogIndex applied) const {
        return enabled_ ? std::min(first_, applied) : applied;
    }
    // Returns the revision after which all changes have their new values, as watches need them.
    LogIndex events_after(LogIndex applied) const {
        return std::max(first(applied), std::min(values_after_, applied));
    }
    HistoryCut cut() const { return cut_.reason; }
    const HistoryLog& log() const { return log_; }
    // Returns the changes from revision `from` on. No batch may be half applied.
    HistoryView view(LogIndex from, LogIndex applied) const;
    // A reader could not find this segment, because a write has just given it up.
    void segment_missing(std::uint64_t segment);

    // ---- the disk

    // Gives up old segments if the disk is short of space.
    void check_space() { log_.check_space(); }
    // Returns the next write, or null if none is due. HistoryLog describes their order.
    std::shared_ptr<HistoryWrite> begin_write();
    // Adds the history's record to a flush, which must first run the result of begin_flush().
    void freeze(KvTable& table, LogIndex applied);
    std::shared_ptr<HistoryWrite> begin_flush() { return log_.begin_write(/*sealed_only=*/true); }
    void end_write(const HistoryWrite& write);

    // These methods load the records of kSpace and then those of kOldSpace, for a state at
    // `applied`; limit() follows. False means that a record cannot be read.
    bool load(std::string_view content, SegmentSource& source, LogIndex applied);
    bool load_old(std::string_view name, std::string_view content, LogIndex applied);
    // Returns the segments of such a record of kSpace that refer to large values, the oldest first.
    // Throws StateDamaged.
    static std::vector<SegmentInfo> segments_with_references(std::string_view content,
                                                             SegmentSource& source,
                                                             LogIndex applied);

private:
    // The newest change that was dropped although the limits of time and revisions covered it.
    struct Cut {
        HistoryCut reason = HistoryCut::none;
        LogIndex revision;
        WallTime clock;
    };
    void enforce_size();
    void cut_at(LogIndex revision, HistoryCut reason);

    HistoryLimits limits_;
    bool enabled_ = false, keeps_newest_ = false;
    LogIndex floor_;
    LogIndex first_;         // All changes after this revision are kept.
    LogIndex values_after_;  // The changes up to this revision may lack their new values.
    Cut cut_;
    HistoryLog log_;
    ClockMarks marks_;
    RevisionHolds holds_;

    bool stored_ = false;                 // The base has a record of kSpace.
    std::vector<std::string> old_names_;  // The next flush deletes these records of kOldSpace.
    bool takes_old_pages_ = false;        // The old pages are current, and are being loaded.
};

}  // namespace raftbus
