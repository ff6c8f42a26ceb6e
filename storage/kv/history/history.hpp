// SPDX-License-Identifier: MPL-2.0
// history: the past of the keys. It serves reads at old revisions, the pages of scans, previous
// values and watches that catch up. It is this node's own: it is in no digest, and no command
// depends on it.
//
// A configured history records every change, and keeps it within its limits. Without one, only
// pinned keys are recorded, for as long as they are pinned, and neither a flush nor a snapshot
// includes their records.
//
// Owns: the limits, the pins, the revision at which the history begins, and the record with which a
// flush names it. Must not know: the present state, who reads, threads.
#pragma once

#include "messages/settings.hpp"
#include "storage/kv/history/clock_marks.hpp"
#include "storage/kv/history/creation_log.hpp"
#include "storage/kv/history/history_log.hpp"
#include "storage/kv/history/pinned_keys.hpp"
#include "storage/kv/history/revision_holds.hpp"
#include "storage/kv/history/segment_store.hpp"
#include "storage/kv/history/skipped_revisions.hpp"

namespace raftbus {

class KvTable;

class KvHistory {
public:
    // This bounds the memory of the segments' headers, and RocksDB's list of files.
    static constexpr std::size_t kSegmentsMax = 8'192;
    // While a reader holds a revision, the history may exceed its limit of bytes by this much, by
    // the size of its largest revision, and by the value files that long deletions have vacated.
    static constexpr std::uint64_t kHeldBytes = 64 << 20;
    // The names of the record that a flush writes, and of the pages of cluster version 8.
    static constexpr char kSpace = '~', kOldSpace = 'p';

    // The history keeps about three segments in memory, and half a segment for its log of
    // creations. Without `files` it copies every value.
    explicit KvHistory(std::uint64_t segment_bytes = kHistorySegmentBytesMax,
                       const ValueFiles* files = nullptr)
        : log_(segment_bytes, files), creations_(segment_bytes / 2) {}

    // ---- recording

    // Sets the limits, between two batches. Without any limit the history is not configured.
    void limit(const HistoryLimits& limits, LogIndex applied);
    bool enabled() const { return enabled_; }
    bool records(std::string_view key) const {
        return enabled_ || (!pins_.empty() && pins_.contain(key));
    }
    bool records_any() const { return enabled_ || !pins_.empty(); }
    void add(const ChangeRecord& record, const ChangePlaces& places = {});
    // A long deletion adds its remaining records to a gap, while add() takes later changes.
    void open_gap(HistoryGap gap) { log_.open_gap(std::move(gap)); }
    void add_to_gap(const ChangeRecord& record, const ChangePlaces& places);
    void close_gap() { log_.close_gap(); }
    // The changes before `floor` become obsolete. With `keeps_newest`, the limits of time and
    // revisions spare the newest change, so that an idle watch can resume at its revision.
    void follow(LogIndex floor, bool keeps_newest) {
        floor_ = floor;
        keeps_newest_ = keeps_newest;
    }
    // No key has changed after this revision, so it stays readable whatever the limits are. It must
    // be 0 while a batch is being applied.
    void set_last_change(StoreRevision revision) { last_change_ = LogIndex(revision.value); }
    // The revisions after `after`, up to and including `last`, are never assigned.
    void skip(LogIndex after, LogIndex last) { skipped_.add(after, last); }
    // Drops what is beyond the limits and not held.
    void trim(LogIndex applied, WallTime clock);
    // Drops the changes up to `first`.
    void begin_at(LogIndex first);

    // Keeps the keys readable as of that revision until then, unless space runs out. The revision
    // must be readable now, or no key may have changed since.
    void pin(const KeyInterval& keys, LogIndex as_of, Moment until);
    void release(Moment now);
    bool held() const { return !holds_.empty(); }
    // Returns true if release() and trim() may drop something although no entry is applied.
    bool ages() const { return held() || (limits_.time_ms > 0 && marks_.oldest()); }
    // Drops everything, so that the disk has space for a snapshot.
    void give_up(LogIndex applied) { cut_at(unchanged_since(applied), HistoryCut::disk); }

    // Drops the changes up to and including the damaged ones, so that no hole remains.
    void give_up_damaged(const HistoryDamaged& damage, LogIndex applied);
    // Returns the last damage for which changes were dropped, once.
    std::optional<HistoryDamaged> take_damage() { return std::exchange(damage_, std::nullopt); }

    // The history has come from another node, whose lack of space says nothing about this disk.
    void forget_disk_cut();
    // This node has had no space for a history, and has just installed a snapshot. If that came
    // without its history, the disk remains the cause. `clock` is the clock of the new state.
    void keep_disk_cut(WallTime clock);

    // ---- reading

    // Returns the oldest revision that is known to have the same keys as `revision`.
    LogIndex unchanged_since(LogIndex revision) const {
        return last_change_ ? std::min(last_change_, revision) : revision;
    }
    // Returns the oldest revision as of which these keys can be read.
    LogIndex first(LogIndex applied, const KeyInterval& keys = {}) const {
        const LogIndex recorded = pins_.since(keys, enabled_ ? complete_after_ : applied);
        return std::min(std::max(first_, recorded), unchanged_since(applied));
    }
    // Returns the revision after which their changes have the new values, as watches need them.
    LogIndex events_after(LogIndex applied, const KeyInterval& keys = {}) const {
        return std::max(first(applied, keys), std::min(values_after_, unchanged_since(applied)));
    }
    HistoryCut cut() const {
        const bool only_limit = !limits_.time_ms && !limits_.revisions && !keeps_newest_;
        return cut_.reason == HistoryCut::bytes && only_limit ? HistoryCut::only_limit
                                                              : cut_.reason;
    }
    const SkippedRevisions& skipped() const { return skipped_; }
    const HistoryLog& log() const { return log_; }
    const CreationLog& creations() const { return creations_; }
    std::uint64_t memory_bytes() const { return log_.memory_bytes() + creations_.memory_bytes(); }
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
    // `applied`; limit() follows. False means that a record cannot be read. A damaged segment only
    // shortens the history.
    bool load(std::string_view content, SegmentSource& source, LogIndex applied);
    bool load_old(std::string_view name, std::string_view content, LogIndex applied);
    // Returns the segments of such a record of kSpace that refer to large values, the oldest first.
    // Throws StateDamaged.
    static std::vector<SegmentInfo> segments_with_references(std::string_view content,
                                                             SegmentSource& source,
                                                             LogIndex applied);

private:
    // The newest change that was dropped for lack of space, or because of damage.
    struct Cut {
        HistoryCut reason = HistoryCut::none;
        LogIndex revision;
        WallTime clock;
    };
    struct RevisionSize {
        LogIndex revision;
        std::uint64_t bytes = 0;
    };

    void note_creation_or_deletion(const ChangeRecord& record);
    void measure(LogIndex revision, std::uint64_t bytes);
    void enforce_size();
    void cut_at(LogIndex revision, HistoryCut reason);
    void cut_for(const HistoryDamaged& damage, LogIndex revision);

    HistoryLimits limits_;
    bool enabled_ = false, keeps_newest_ = false;
    LogIndex floor_;
    LogIndex last_change_;     // See set_last_change().
    LogIndex first_;           // No recorded change after this revision was dropped.
    LogIndex complete_after_;  // While the history is enabled, all later changes are recorded.
    LogIndex values_after_;    // The changes up to this revision may lack their new values.
    Cut cut_;
    std::optional<HistoryDamaged> damage_;  // Nobody has reported this damage yet.
    HistoryLog log_;
    CreationLog creations_;
    ClockMarks marks_;
    SkippedRevisions skipped_;
    PinnedKeys pins_;
    RevisionHolds holds_;  // The revisions that the readers of the pins need.
    RevisionSize newest_,
        largest_;  // The revision that is being recorded, and the largest held one.

    bool stored_ = false;                 // The base has a record of kSpace.
    std::vector<std::string> old_names_;  // The next flush deletes these records of kOldSpace.
    bool takes_old_pages_ = false;        // The old pages are current, and are being loaded.
};

}  // namespace raftbus
