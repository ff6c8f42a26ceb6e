// SPDX-License-Identifier: MPL-2.0
// log_tail: what memory holds of the log: its newest batches, and the terms of all entries. A
// value.
//
// Owns: the batches from first_held() on; where each run of equal terms begins, for the whole log.
// Must not know: the disk, commit, peers.
#pragma once

#include <deque>
#include <optional>
#include <vector>

#include "messages/raft/batch.hpp"
#include "storage/log/log.hpp"

namespace raftbus {

class LogTail {
public:
    // The log as storage found it at the start; its batches stay on disk.
    explicit LogTail(const RecoveredLog& recovered);

    EntryId last() const { return last_; }
    // The entry before the log; its term may be unknown (0), see storage/formats.md.
    EntryId before_first() const { return before_first_; }
    // The oldest entry that memory or the disk still has.
    LogIndex first() const { return before_first_.index.next(); }
    LogIndex first_on_disk() const { return disk_before_first_.index.next(); }
    LogIndex first_held() const { return first_held_; }
    // The first entry of each run of equal terms after before_first(), ascending.
    const std::vector<EntryId>& term_starts() const { return term_starts_; }
    std::uint64_t held_bytes() const { return held_bytes_; }
    // Of the last entry; nullopt if memory does not hold it.
    std::optional<WallTime> last_time() const {
        return held_.empty() ? std::nullopt : std::optional(held_.back().header.time);
    }

    // nullopt if the index is after last(), or before before_first().
    std::optional<Term> term_at(LogIndex index) const;
    // The entry at `index`, which must be one whose term is known.
    EntryId entry_at(LogIndex index) const;

    // The batch must follow last(), in a term that is not lower.
    void append(Batch batch);
    // The disk now has only the entries after `entry`.
    void disk_begins_after(EntryId entry);
    // Forgets everything: the log continues after `entry`.
    void restart_after(EntryId entry);
    // Forgets all entries from `index` on, which is the first of a batch: logs differ only between
    // batches.
    void truncate_from(LogIndex index);
    // False if `index` is inside a batch that memory holds, or not in the log.
    bool may_truncate_from(LogIndex index) const;

    // Whole batches, beginning with the one that contains `from`, up to `bytes_max`, but at least
    // one. Empty if memory does not hold `from`.
    std::vector<Batch> batches_from(LogIndex from, std::uint64_t bytes_max) const;
    // Drops the oldest batches until both limits hold, but none after `keep_after`.
    void evict(std::uint64_t bytes_max, LogIndex keep_after, std::size_t batches_max = SIZE_MAX);

    // The newest entry at or before `probe.index` whose term is at most `probe.term`. Two logs
    // cannot match after it, so each exchange of hints skips at least one whole term (Raft §5.3,
    // last paragraphs). Nothing is known of the entries before the log. There the answer is the
    // probe itself; or, if before_first() is of a later term than the probe, the index right before
    // it.
    EntryId newest_not_after(EntryId probe) const;

private:
    void forget_terms();

    EntryId disk_before_first_;
    EntryId before_first_;  // the same, or an earlier one if memory reaches back further
    EntryId last_;
    std::vector<EntryId> term_starts_;  // ascending
    std::deque<IndexRange> recovered_;  // long batches of before the start that may be truncated
    LogIndex first_held_;
    std::deque<Batch> held_;  // contiguous, from first_held_ to last_
    std::uint64_t held_bytes_ = 0;
    RAFTBUS_STATE(disk_before_first_, before_first_, last_, term_starts_, recovered_, first_held_,
                  held_, held_bytes_);
};

}  // namespace raftbus
