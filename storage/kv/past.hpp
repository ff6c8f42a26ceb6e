// SPDX-License-Identifier: MPL-2.0
// past: what pinned keys held before they were changed: an undo log in memory, with an index by
// key. A key as of some revision is what its first later change has replaced; without one, what it
// is now.
//
// Nothing is recorded while there is no pin. The past is this node's own, and is independent of the
// history on disk (storage/kv/history/history.hpp).
//
// Owns: the records, from where on they are complete, the pins, and the bounds. Must not know: the
// present, who reads.
#pragma once

#include <absl/container/btree_set.h>

#include <algorithm>
#include <deque>
#include <memory>
#include <vector>

#include "storage/kv/history/change_record.hpp"
#include "storage/kv/history/revision_holds.hpp"
#include "storage/kv/key_hash.hpp"
#include "storage/kv/key_interval.hpp"

namespace raftbus {

class Past {
public:
    static constexpr std::uint64_t kPinnedBytes = 64 << 20;  // of memory

    // ---- recording

    // True: each change of the key has to be added.
    bool wants(std::string_view key) const { return !pins_.empty() && pinned(key); }
    bool wants_any() const { return !pins_.empty(); }
    bool wants_any(const KeyInterval& keys) const {
        return std::ranges::any_of(pins_, [&](const Pin& pin) { return pin.keys.overlaps(keys); });
    }
    // Revisions never fall. Returns the record's own copy. Views are valid until the past changes.
    ChangeRecord add(const ChangeRecord& undo);
    // Drops what is not pinned, in portions that outrun add().
    void trim(LogIndex applied);
    // Earlier revisions belong to another history.
    void begin_at(LogIndex first) { first_ = std::max(first_, first); }

    // ---- pins

    // The keys stay readable as of that revision until then, unless memory runs out. It must be
    // readable now. Between two batches.
    void pin(const KeyInterval& keys, LogIndex as_of, LogIndex applied, Moment until);
    void release(Moment now);
    // release() and trim() have something left to do.
    bool busy() const { return !pins_.empty() || !pages_.empty(); }

    // ---- reading

    // The oldest revision as of which these keys can be read.
    LogIndex first(const KeyInterval& keys, LogIndex applied) const;
    // How many changes of the key are later than the revision; and the n-th of them, from 0.
    std::size_t changes_after(std::string_view key, LogIndex revision) const;
    std::optional<ChangeRecord> after(std::string_view key, LogIndex revision,
                                      std::size_t n = 0) const;
    // The keys that have records.
    const absl::btree_set<std::string_view>& keys() const { return ordered_; }
    std::uint64_t bytes() const { return bytes_; }

private:
    // A record begins below this in its page. Its place is the page's number times this, plus that.
    static constexpr std::uint64_t kPageBytes = 64 << 10;
    struct Version {
        std::uint64_t revision, place;
    };
    struct Entry {
        OwnedKey key;
        std::vector<Version> versions = {};  // oldest first
        std::size_t dropped = 0;             // of those
    };
    struct Pin {
        KeyInterval keys;
        LogIndex since;  // their later changes are recorded
        Moment until;
    };

    bool pinned(std::string_view key) const;
    void index(const ChangeRecord& undo, std::uint64_t place, std::size_t bytes);
    std::span<const Version> versions_after(std::string_view key, LogIndex revision) const;
    std::string_view bytes_at(std::uint64_t place) const;
    std::uint64_t oldest_place() const { return first_page_ * kPageBytes + offset_; }
    void drop_oldest();

    LogIndex first_;  // records up to here may have been dropped
    std::vector<Pin> pins_;
    RevisionHolds holds_;  // revisions that pins need

    std::deque<std::string> pages_;  // none is empty
    std::uint64_t first_page_ = 0;   // its number
    std::size_t offset_ = 0;         // of the oldest record, in that page
    KeyHash<std::unique_ptr<Entry>> entries_;
    absl::btree_set<std::string_view> ordered_;  // their keys
    std::uint64_t bytes_ = 0;
    std::size_t added_ = 0;  // since the last trim
};

}  // namespace raftbus
