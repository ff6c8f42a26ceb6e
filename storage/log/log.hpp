// SPDX-License-Identifier: MPL-2.0
// log: the replicated log and the hard state on disk, in segments of checksummed records.
//
// Owns: the files named seg-*; which batches are in the log; the last saved term and vote.
// Must not know: actors, roles, what a term means, when to sync.
// Format and recovery: storage/log/format.md.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <vector>

#include "base/result.hpp"
#include "messages/local/log.hpp"
#include "messages/local/state.hpp"
#include "messages/raft/batch.hpp"
#include "messages/raft/membership.hpp"
#include "storage/disk/disk.hpp"

namespace raftbus {

class ValueFiles;
struct ValueFile;

// A body that was written to a file of its own.
struct SideloadedBody {
    SharedBytes body;
    std::shared_ptr<const ValueFile> file;  // null: it was not
};

struct HardState {
    Term term;
    NodeId vote;  // 0 if this node has not voted in this term
    bool operator==(const HardState&) const = default;
    RAFTBUS_STATE(term, vote);
};

struct LogOptions {
    // Of cluster and node. Mixed into every checksum, so that another node's file is never taken
    // for this one's.
    std::uint64_t identity = 0;
    // A record larger than this gets a segment of its own size.
    std::uint64_t segment_bytes = 24 << 20;
    // What compact() keeps for followers that are a little behind: whole segments, within both
    // limits.
    std::uint64_t keep_bytes = 48 << 20;
    std::uint64_t keep_entries = 1'000'000;
    // Is told where the batches are, and keeps the dropped segments that the state refers to. May
    // be null only if no such segment is dropped.
    std::shared_ptr<ValueFiles> values = nullptr;
    // Long bodies are placed by their addresses in memory, for direct writes (align_body()).
    bool align_bodies = false;
};

struct IndexRange {
    LogIndex first;
    LogIndex last;
    RAFTBUS_STATE(first, last);
};

// What was found at the start.
struct RecoveredLog {
    HardState hard_state;  // its term is at least that of the last entry
    // The entry before the oldest one that is kept; {0, 0} if none was dropped.
    EntryId before_first;
    EntryId last;                      // the end of the log; == before_first if it is empty
    std::vector<EntryId> term_starts;  // the first entry of each run of equal terms, ascending
    WallTime newest_time;              // of the batches that are left in the log; 0 if it is empty
    std::uint64_t torn_bytes = 0;      // of an unfinished write at the very end, cut off
    // The config batches that are in the log, ascending.
    std::vector<StoredConfiguration> configurations;
    // Known to be committed: applied before the last orderly stop, and still in the log. {0, 0} if
    // nothing is known.
    EntryId committed;
    // Batches of more than one entry, ascending. The log cannot be truncated inside them.
    std::vector<IndexRange> long_batches;
    // An earlier process may have promised a leader not to vote for this long.
    Duration promise{};
};

// True if the log holds that very entry, or has dropped its index already: terms before its first
// entry are not compared.
bool reaches(const RecoveredLog& log, EntryId entry);

struct Recovery;
RecoveredLog report_of(const Recovery& recovery);

class Log {
public:
    // Reads all segments. The error names the file and offset of the damage, and what to do about
    // it. `policy` decides which commands may use the last free space.
    static Result<std::unique_ptr<Log>> open(Disk& disk, const LogOptions& options,
                                             const BodyPolicy& policy);
    virtual ~Log() = default;

    virtual const RecoveredLog& recovered() const = 0;

    // Stages a change; nothing is written before sync(). False if the disk has no room for it: then
    // nothing was staged. Bodies are kept by reference until sync() returns.
    virtual bool stage(const HardState& hard_state) = 0;
    // First truncates the log from `truncate_from` on (0 truncates nothing), then adds the batches,
    // which must follow the log's end (CHECKed). With `essential`, batches of any kind may use the
    // essential share of the disk reserve.
    virtual bool stage(LogIndex truncate_from, const std::vector<Batch>& batches,
                       bool essential) = 0;
    bool stage(LogIndex truncate_from, const std::vector<Batch>& batches) {
        return stage(truncate_from, batches, /*essential=*/false);
    }
    // Writes a body to a file of its own, durably, if there is room. From any thread.
    virtual SideloadedBody sideload(SharedBytes body) const = 0;
    // The next batch with that very body only names the file. Replaces the last such offer.
    virtual void offer(SideloadedBody sideloaded) = 0;
    // Writes all that is staged, in that order, with one write and one fdatasync (more only across
    // segments). It is durable when this returns. Does nothing if nothing is staged.
    virtual void sync() = 0;

    // Marks, without waiting for the disk, that the last group of writes was synced: the next start
    // can then tell damage to it from an unfinished write, and refuses it. For when the log falls
    // idle, and at an orderly stop. Nothing is staged (CHECKed). Does nothing if the log is sealed
    // already.
    virtual void seal() = 0;

    // At an orderly stop: the state has applied everything up to `applied`. The next start reports
    // it in recovered().committed if the log holds that entry. A hint: if the disk is full, nothing
    // is saved.
    virtual void note_applied(EntryId applied) = 0;

    // Stores what the next start reports in recovered().promise. Returns the length that is durable
    // now, which is the previous one if the disk is full.
    virtual Duration store_promise(Duration length) = 0;
    // These two methods keep the verdict against the node's state beside the log. The second one
    // returns false if the disk is full.
    virtual std::optional<Divergence> stored_divergence() = 0;
    virtual bool store_divergence(const std::optional<Divergence>& diverged) = 0;

    enum class Keep : std::uint8_t { tail, nothing };  // the tail is as long as LogOptions say
    // Drops whole segments from the log's beginning that hold nothing after `flushed`, which is at
    // most last(). To keep nothing it ends the current segment if there is room for another.
    // Nothing is staged (CHECKed).
    virtual void compact(LogIndex flushed, Keep keep) = 0;
    // How much more the log can store. When the disk has no room for another segment, the log
    // continues in small segments that it borrows from the disk's reserve, and that compact()
    // returns. So essential records never run out of room while the state can be flushed.
    virtual LogRoom room() = 0;
    // True if compact() has kept more files of dropped segments than the next segment needs.
    virtual bool has_surplus() = 0;
    // Removes some of them; for when the log has been idle.
    virtual void trim() = 0;
    // Forgets everything in the log, which continues after `entry`, the last one of a snapshot.
    // Atomic, and durable when it returns. False, with nothing changed, if nothing fits.
    // Nothing is staged (CHECKed). Afterwards recovered() says what a restart would find.
    virtual bool restart_after(EntryId entry) = 0;

    // Whole batches from the one that holds `from` on: at least one if `from` is in the log, then
    // more until `bytes_max` is exceeded. Nothing is staged (CHECKed). Throws DiskFailed if a
    // record cannot be read back intact.
    virtual std::vector<Batch> read(LogIndex from, std::uint64_t bytes_max) = 0;

    virtual EntryId before_first() const = 0;  // the entry before the oldest one that is kept
    virtual LogIndex first() const = 0;  // the oldest index that is kept; last() + 1 if it is empty
    virtual EntryId last() const = 0;    // the end of the log, staged or not
};

}  // namespace raftbus
