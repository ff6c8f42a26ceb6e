// SPDX-License-Identifier: MPL-2.0
// state: the replicated state: keys, their values and revisions. An interface with one
// implementation, layers of tables (layers.hpp), over two durable bases: RocksDB, for production,
// and the simulator's. One conformance suite runs on both.
//
// Owns: what the commands did. Must not know: actors, what terms mean, clocks. Time comes from
// batch headers alone, so every node computes the same.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "messages/auth/keyring.hpp"
#include "messages/local/local.hpp"
#include "messages/result.hpp"
#include "storage/kv/commands/changes.hpp"
#include "storage/kv/commands/outcome_notes.hpp"
#include "storage/kv/snapshot.hpp"
#include "storage/kv/work.hpp"

namespace raftbus {

class LargeValues;
class Past;
struct KvParts;

class KvState {
public:
    virtual ~KvState() = default;

    // Applies a batch, which must follow applied() (CHECKed). Appends one outcome per command to
    // `outcomes` unless it is null. A command that cannot be read takes its index and does nothing.
    virtual void apply(const Batch& batch, std::vector<CommandOutcome>* outcomes) = 0;

    // The same, as far as the work reaches. False: not done yet; call it again with the same batch.
    // Until it is done the state is between two indexes: nothing may be read from it, and no flush
    // may begin. One that has begun goes on, and so do explorations. Outcomes come as they arise.
    virtual bool apply_some(const Batch& batch, std::vector<CommandOutcome>* outcomes, Work&) {
        apply(batch, outcomes);
        return true;
    }

    // From now on apply() reports every change to the sink. Null, as at first: to nobody.
    virtual void tell_changes_to(ChangeSink* sink) = 0;
    // The outcome notes of what was applied.
    virtual const OutcomeNotes& outcome_notes() const = 0;
    // The log was compacted: outcome notes before this index are useless.
    virtual void log_begins_at(LogIndex first) = 0;

    // What was found damaged when the state was opened; empty: nothing. Such a state may only be
    // replaced. Damage may also be found later: apply, get, scan and all works throw StateDamaged
    // if something cannot be read as it was written; apply may then have carried out a part.
    virtual const std::string& damage() const = 0;

    // The last index applied, and the term of its entry; {0, 0} at first.
    virtual EntryId applied() const = 0;
    // The last configuration applied; its index is 0 before the first.
    virtual const StoredConfiguration& configuration() const = 0;
    // Names and keys, as of what is applied.
    virtual const auth::Keyring& keyring() const = 0;
    // Of everything applied so far: equal on all nodes at equal applied(), whatever was flushed.
    virtual std::uint64_t digest() const = 0;
    // The latest time of the batches that were applied.
    virtual WallTime clock() const = 0;
    // When the next key or lease may expire; nullopt if none will. It may be far too early, because
    // of a key that was written again since.
    virtual std::optional<WallTime> due() const = 0;
    // About how many keys there are; for display.
    virtual std::uint64_t keys() const = 0;
    // Sessions, leases, quotas and the rest (storage/kv/metadata/parts.hpp).
    virtual const KvParts& parts() const = 0;
    // What keys held before (past.hpp): the same object as long as the state lives.
    virtual Past& past() = 0;

    // The key's value and revision; nullopt if it is not there. `Item::key` is left empty.
    virtual std::optional<Item> get(std::string_view key) = 0;
    // The same, without waiting for the disk for a large value: see values().
    virtual std::optional<Item> get_some(std::string_view key, Work&) { return get(key); }
    // When the key's own TTL ends; 0 if the key is absent, permanent, or attached to a lease.
    virtual WallTime expiry_of(std::string_view key, Work& work) = 0;
    virtual ScanAnswer scan(const ScanQuery& query) = 0;
    // The same, as far as the work reaches: it may end early, with at least one item, and say
    // `more`. Nullopt: not done yet; ask again, which takes less work.
    virtual std::optional<ScanAnswer> scan_some(const ScanQuery& query, Work&) {
        return scan(query);
    }
    // Work for another thread, without which an unfinished scan or apply_some() would get no
    // further. Empty: not needed. Anything but an installation may go on meanwhile. Call
    // end_explore() when it has returned.
    virtual std::function<void()> begin_explore() { return {}; }
    virtual void end_explore() {}
    // After get_some() and scan_some(), the values that it wants are still to be filled in; after
    // apply_some(), the batch waits for them. The caller has them fetched. May be used at any time.
    virtual LargeValues& values() = 0;
    // These keys will be asked for next. Only makes them faster to find.
    virtual void expect(std::span<const std::string_view> keys) = 0;

    // Roughly the memory that has gathered since the last flush began.
    virtual std::uint64_t unflushed_bytes() const = 0;
    // True if enough has gathered in memory for a flush to be worth it, and no flush is under way.
    virtual bool wants_flush() const = 0;
    // Freezes what is in memory and returns the work that makes it durable, together with
    // applied(). The work may run on another thread while apply, get and scan go on; it throws
    // DiskFailed.
    virtual std::function<void()> begin_flush() = 0;
    // The same, as far as the work reaches. Empty: not done yet; ask again in a later turn. What is
    // applied meanwhile is left for the next flush.
    virtual std::function<void()> begin_flush_some(Work&) { return begin_flush(); }
    // Call it when the work has returned. False: the disk had no room, and nothing was written;
    // begin_flush() tries the same again, now or later.
    virtual bool end_flush() = 0;
    // Work that frees the memory left over from a flush or an installation: tens of milliseconds on
    // another thread, at any time. Empty: nothing is left over.
    virtual std::function<void()> leftovers() = 0;
    // What a restart would find: the last entry that the last finished flush covers.
    virtual EntryId flushed() const = 0;

    // ---- snapshots. Their works may run on another thread while apply, get and scan go on, but
    // not at the same time as one another or as a flush's; they throw DiskFailed.

    // Work that makes a snapshot of the last flush. It returns null if the disk has no room.
    virtual std::function<std::shared_ptr<Snapshot>()> begin_snapshot() = 0;
    // Takes in a snapshot of another node's state.
    virtual std::unique_ptr<IncomingSnapshot> receive_snapshot() = 0;
    // Work that replaces this state with the one received, durably and in one step: a crash leaves
    // one or the other. It reads and verifies all of it first. The error says why it cannot be
    // used; then nothing has changed. No flush's work may be under way, and until end_install()
    // nothing may be called but applied(), digest() and flushed(). `digest`: of the state at
    // `last`, if known.
    virtual std::function<Status()> begin_install(std::unique_ptr<IncomingSnapshot> snapshot,
                                                  EntryId last,
                                                  std::optional<std::uint64_t> digest = {}) = 0;
    // Call it when the work has returned, with whether it succeeded.
    virtual void end_install(bool installed) = 0;
    // True if the flushed state was installed, and no later entry has been flushed: the log may not
    // know of it yet.
    virtual bool installed() const = 0;
};

}  // namespace raftbus
