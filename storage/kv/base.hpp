// SPDX-License-Identifier: MPL-2.0
// base: the interface of the durable layer below the state's tables (layers.hpp). RocksDB, the
// simulator and a recording implement it.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string_view>

#include "base/result.hpp"
#include "storage/disk/sort_space.hpp"
#include "storage/kv/history/segment_store.hpp"
#include "storage/kv/lookups/key_set.hpp"
#include "storage/kv/progress.hpp"
#include "storage/kv/scan.hpp"
#include "storage/kv/snapshot.hpp"

namespace raftbus {

class FrozenView;
class KvState;
class KvTable;
class ValueFiles;
struct KvLayersOptions;
struct ViewSource;

// What the files of the durable layer ask of the node.
struct BaseDemands {
    std::uint64_t index_bytes = 0;  // Look-ups need this much cache for indexes and filters.
    bool merges_behind = false;     // Writers should slow down.
};

// The durable layer. Errors: throws StateDamaged if something cannot be read as it was written,
// otherwise DiskFailed.
class KvBase : public SegmentStore {
public:
    // Nullopt if the key is not there. The view is valid until the next call.
    virtual std::optional<KvFound> find(std::string_view key) = 0;
    // The defaults of the next two methods suit a base that is in memory and has one thread.
    // Sets `found` as find() would, or returns false if the answer requires a read from the disk.
    virtual bool find_cached(std::string_view key, std::optional<KvFound>& found) {
        found = find(key);
        return true;
    }
    // Returns a copy of what find() would return. Several threads may call it at once, beside all
    // other methods except install().
    virtual MaybeRecord load(std::string_view key) { return record_of(find(key)); }
    // Units of work that one look-up may take besides Work::kFind.
    virtual std::uint64_t find_cost() const { return 0; }
    // Over the query's range, in its direction. The range may be empty but does not end before it
    // starts. `query` and the base must outlive the cursor. The cursor is lost once a single step
    // would have to pass over more than `hidden_max` entries; 0: any number, and then it may be
    // used on another thread, like write().
    virtual std::unique_ptr<KvCursor> cursor(const ScanQuery& query, std::uint64_t hidden_max) = 0;
    // Returns a cursor like cursor(), which is also lost instead of waiting for the disk. No other
    // method may be called on this thread while that cursor exists.
    virtual std::unique_ptr<KvCursor> cached_cursor(const ScanQuery& query,
                                                    std::uint64_t hidden_max) {
        return cursor(query, hidden_max);
    }

    // About how many keys there are. `references`: how many of its notes are those, or on leases.
    virtual std::uint64_t keys(std::uint64_t references) = 0;
    // Calls `use` for each note whose name begins with `space`.
    using UseNote = UseStoredNote;
    virtual void each_note(char space, const UseNote& use) = 0;
    // Calls `use` for the notes from `first` to before `end`, in order, until it returns false. All
    // of them are in the space of `first`. The default suits a base that is in memory.
    using VisitNote = std::function<bool(std::string_view name, std::string_view content)>;
    virtual void each_note_between(std::string_view first, std::string_view end,
                                   const VisitNote& use) {
        bool wanted = true;
        each_note(first.front(), [&](std::string_view name, std::string_view content) {
            if (wanted && first <= name && name < end) wanted = use(name, content);
        });
    }

    // Writes the table's keys, erased ranges and notes and the progress in one atomic step: a crash
    // leaves all of it or nothing. Durable when it returns. May run on another thread while other
    // members are called; nobody changes the table meanwhile. False: the disk has no room, and
    // nothing has changed.
    virtual bool write(const KvTable& table, const KvProgress& progress) = 0;

    // May read from the disk, and may run wherever write() may.
    virtual BaseDemands demands() { return {}; }

    // Sets aside what was written last, which is quick, and may run wherever write() may. The
    // result is empty if the disk is full. Otherwise any thread may call it once, at any time, and
    // gets a base of its own that may only be read.
    using OpenCheckpoint = std::function<std::shared_ptr<KvBase>()>;
    virtual OpenCheckpoint checkpoint() = 0;
    // Turns such a base into a snapshot, after which it is unusable. Returns null if the disk is
    // full. `attachments` may be null.
    virtual std::shared_ptr<Snapshot> snapshot(std::shared_ptr<Attachments> attachments,
                                               const SnapshotOptions& options) = 0;
    // Turns such a base into a frozen view instead. The source's checkpoint is this base.
    virtual std::shared_ptr<FrozenView> frozen_view(ViewSource source);
    // Returns the place where such a view may sort. By default, a sort must fit into memory.
    virtual SortSpace sort_space() {
        return {"memory", [](std::uint64_t) { return false; }};
    }
    virtual std::unique_ptr<IncomingSnapshot> receive() = 0;
    // The error says why what was received is not a sound state up to `last`, or not the one with
    // that digest. If it refers to large values, `adopt` sees it before it takes this one's place.
    using Adopt = std::function<Status(KvBase& incoming, ReceivedAttachments& attachments)>;
    virtual Status install(IncomingSnapshot& snapshot, EntryId last,
                           std::optional<std::uint64_t> digest, const Adopt& adopt) = 0;
    virtual bool installed() const = 0;
    // What was written or installed last.
    virtual KvProgress progress() = 0;
};

// Returns the state over that base. The constructor of KvLayers describes the arguments and errors.
std::unique_ptr<KvState> open_state_over(std::shared_ptr<KvBase> base,
                                         const KvLayersOptions& options,
                                         std::shared_ptr<ValueFiles> files);

}  // namespace raftbus
