// SPDX-License-Identifier: MPL-2.0
// state: the replicated state (keys, values, revisions, metadata), with one interface per caller.
// KvLayers (layers.hpp) implements all of them over a durable base: RocksDB or the simulator's.
//
// A method that reads the disk throws StateDamaged if data cannot be read as it was written. A
// method that returns a job leaves slow work to another thread; the job may also throw DiskFailed.
//
// Owns: the effects of commands. Must not know: actors, what terms mean, clocks. Time comes only
// from batch headers, so every node computes the same state.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.hpp"
#include "messages/auth/keyring.hpp"
#include "messages/local/local.hpp"
#include "storage/commands/changes.hpp"
#include "storage/kv/progress.hpp"
#include "storage/kv/snapshot.hpp"
#include "storage/kv/view/frozen_view.hpp"
#include "storage/kv/work.hpp"

namespace raftbus {

using InstallJob = std::move_only_function<Status() const>;

class KeyLookups;
class KeyRuns;
class KvHistory;
class LargeValues;
class MachineState;
class OutcomeNotes;
class SegmentStore;
struct KvParts;

// The facts about the state that every caller may use.
class KvView {
public:
    virtual ~KvView() = default;

    // Returns everything except the keys: the progress, sessions, leases, the keyring and the rest.
    virtual const KvParts& parts() const = 0;
    // Returns the last entry that a restart would find, which is that of the last finished flush.
    virtual EntryId flushed() const = 0;
    // Returns the number of keys, for display. KeySample describes its accuracy.
    virtual std::uint64_t keys() const = 0;
    // Describes the damage that was found when the state was opened or installed; empty if there
    // was none. A damaged state may only be replaced.
    virtual const std::string& damage() const = 0;
    // Returns the large values. The caller must fetch those that a read or a batch has requested.
    virtual LargeValues& values() = 0;
    // Returns the object that decides whether the look-up of a single key may wait for the disk.
    virtual KeyLookups& lookups() = 0;
    // Returns the history, which lives as long as the state. Unless the owner runs its writes, the
    // history stays in memory until the next flush.
    virtual KvHistory& history() = 0;
    // Returns parts().machine. An installation replaces its content.
    virtual MachineState& machine() = 0;
    // Returns the history's segments, for jobs. No such job may overlap with an installation.
    virtual std::shared_ptr<SegmentStore> segments() = 0;

    // KvProgress and KvParts describe these fields.
    EntryId applied() const;
    std::uint64_t digest() const;
    WallTime clock() const;
    const StoredConfiguration& configuration() const;
    const auth::Keyring& keyring() const;
    const OutcomeNotes& outcome_notes() const;
    std::optional<WallTime> due() const;
};

// Reads keys. No method waits for a large value: the value is filled in by the next fetch.
class KvReading : public virtual KvView {
public:
    // Returns the key's value and revision, with `Item::key` empty; nullopt if the key is absent.
    virtual std::optional<Item> get_some(std::string_view key, Work& work) = 0;
    // Scans as far as `work` allows. An answer that ends early has at least one item and sets
    // `more`. Nullopt means that there is no answer yet; a repeated call takes less work.
    virtual std::optional<ScanAnswer> scan_some(const ScanQuery& query, Work& work) = 0;
    // Returns when the key's own TTL ends; 0 if the key is absent, permanent, or has a lease.
    virtual WallTime expiry_of(std::string_view key, Work& work) = 0;
    // Returns the revision of the key's last write; 0 if the key is absent.
    virtual std::uint64_t revision_of(std::string_view key, Work& work) = 0;
    // Announces the keys that will be read next. This only makes the look-ups faster.
    virtual void expect_reads(std::span<const std::string_view> keys) = 0;
    // Returns the object that counts the present keys of a range.
    virtual KeyRuns& key_runs() = 0;
};

// Applies committed batches.
class KvApplying : public virtual KvView {
public:
    // Applies the batch that follows applied(), as far as `work` allows, and appends one outcome
    // per command to `outcomes` unless that is null. A malformed command takes its index and does
    // nothing. After false, the caller must pass the same batch again. Until the batch is complete,
    // or after an exception, nothing may be read and no flush may begin; running jobs continue.
    virtual bool apply_some(const Batch& batch, std::vector<CommandOutcome>* outcomes,
                            Work& work) = 0;
    // From now on a long range deletion may leave its batch, and run beside later commands. While
    // parts().deletion exists, the caller must call delete_some(), must not read what the deletion
    // affects, and must not begin a flush.
    virtual void detach_deletions() = 0;
    // Continues that deletion, between two batches or while a batch awaits it. Returns its outcome
    // when it is complete. It may stop for the same reasons as apply_some().
    virtual std::optional<Transacted> delete_some(Work& work) = 0;
    // Reports every later change to `sink`. Null, the initial value, turns the reports off.
    virtual void tell_changes_to(ChangeSink* sink) = 0;
    // Discards the outcome notes before `first`, the first index of the compacted log.
    virtual void log_begins_at(LogIndex first) = 0;
};

// Helps a scan or a batch that has stopped at a long run of tombstones in the base, or, within a
// KeyLookups::Pass with ScanStops, at keys that are only on disk.
class KvSkipping : public virtual KvView {
public:
    // Returns a job that finds the end of the run or reads the next keys into the page cache, or an
    // empty function if nothing has stopped.
    // Anything except an installation may proceed while the job runs.
    virtual std::function<void()> begin_skip_tombstones() = 0;
    // Returns true if that job only reads ahead. Otherwise it must run in order with the flushes.
    virtual bool reads_ahead() const = 0;
    // Records the result. Call it after the job has returned.
    virtual void end_skip_tombstones() = 0;
};

// Makes the applied changes durable.
class KvFlushing : public virtual KvView {
public:
    // Returns the approximate memory of the changes since the last flush began.
    virtual std::uint64_t unflushed_bytes() const = 0;
    // Returns true if a flush is worthwhile and none is running.
    virtual bool wants_flush() const = 0;
    // Lowers the limits of wants_flush() by these thousandths of their options, until the next
    // call. A limit whose flushes are too small to cause a pause is not lowered.
    virtual void lower_flush_limits(std::uint64_t per_mille) = 0;
    // Returns true if a flush would let the base free a considerable part of its space.
    virtual bool flush_frees_space() const = 0;
    // Returns true if flushes have come faster than the base could merge them, as of the last one.
    virtual bool merges_behind() const = 0;
    // Freezes the changes, and returns the job that makes them durable together with applied().
    // Reads and batches may proceed while the job runs. An empty function means that `work` ran
    // out: call again in a later turn. Entries that are applied meanwhile go into the next flush.
    // Nothing may be applied while machine() is saving, which ends with end_flush() at the latest.
    virtual std::function<void()> begin_flush_some(Work& work) = 0;
    // Call it after the flush's job has returned. False means that the disk was full and nothing
    // was written; the next flush then writes the same changes.
    virtual bool end_flush() = 0;
    // Returns a job that frees the memory left by a flush or an installation, or an empty function
    // if nothing is left. The job takes tens of milliseconds and may run at any time.
    virtual std::function<void()> leftovers() = 0;
    // Returns a short job that reads flushed keys to make keys() accurate again, or an empty
    // function. Anything except an installation may proceed meanwhile.
    virtual std::function<void()> begin_recount() = 0;
    // Call it after the job has returned.
    virtual void end_recount() = 0;
};

// Completes a snapshot, which may take any time. Anything may proceed meanwhile. The result is null
// if the disk is full.
using SnapshotJob = std::function<std::shared_ptr<Snapshot>()>;
// Opens a frozen view. Anything may proceed meanwhile.
using ViewJob = std::function<std::shared_ptr<FrozenView>()>;

// Makes snapshots and views, and installs snapshots. The jobs that the begin_ methods return must
// not overlap with each other or with that of a flush.
class KvSnapshots : public virtual KvView {
public:
    // Returns a short job that sets the last flush aside. Reads and batches may proceed while that
    // job runs. Its result completes the snapshot, and is empty if the disk is full.
    virtual std::function<SnapshotJob()> begin_snapshot(const SnapshotOptions& options) = 0;
    // Returns such a job for a frozen view.
    virtual std::function<ViewJob()> begin_view(const ViewOptions& options) = 0;
    // Returns the memory that all views together may take for sorting.
    virtual std::uint64_t sort_bytes() const = 0;
    // Returns the place to which the bytes of another node's snapshot are appended.
    virtual std::unique_ptr<IncomingSnapshot> receive_snapshot() = 0;
    // Returns a job that verifies the whole snapshot, and then replaces this state atomically and
    // durably. After an error nothing has changed. `digest` is the expected digest at `last`, if it
    // is known. Until end_install(), only applied(), digest() and flushed() may be called.
    virtual InstallJob begin_install(std::unique_ptr<IncomingSnapshot> snapshot, EntryId last,
                                     std::optional<std::uint64_t> digest = {}) = 0;
    // Call it after the job has returned, with whether the job succeeded.
    virtual void end_install(bool installed) = 0;
    // Returns true if the flushed state was installed and no later entry has been flushed. The log
    // may not know of such a state yet.
    virtual bool installed() const = 0;
};

// The whole state, for its owner. The five methods are for callers that may block: each finishes
// its operation in the calling thread, without a limit on the work.
class KvState : public KvReading,
                public KvApplying,
                public KvSkipping,
                public KvFlushing,
                public KvSnapshots {
public:
    void apply(const Batch& batch, std::vector<CommandOutcome>* outcomes);
    std::optional<Item> get(std::string_view key);
    ScanAnswer scan(const ScanQuery& query);
    std::function<void()> begin_flush();
    std::shared_ptr<Snapshot> make_snapshot(const SnapshotOptions& options = {});
};

}  // namespace raftbus
