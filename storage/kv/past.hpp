// SPDX-License-Identifier: MPL-2.0
// past: what keys held before they were changed: an undo log, with an index by key. A key as of
// some revision is what its first later change has replaced; without one, what it is now.
//
// With a history every change is recorded, and flushed with the state. Without one only those of
// pinned keys are, and only in memory; so nothing is while there is no pin. The past is this node's
// own: it is in no digest, and no command depends on it.
//
// Owns: the records, from where on they are complete, the pins, and the bounds. Must not know: the
// present, who reads.
#pragma once

#include <absl/container/btree_set.h>

#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <vector>

#include "messages/settings.hpp"
#include "storage/kv/commands/changes.hpp"
#include "storage/kv/key_hash.hpp"
#include "storage/kv/key_interval.hpp"

namespace raftbus {

class KvTable;

class Past {
public:
    // The lease that a key had.
    struct Leased {
        std::uint64_t id = 0;  // 0: none, or the record was written before kKnowsBounds
        std::uint64_t ttl_ms = 0, owner = 0;
        bool session = false;  // the lease is also a session
    };
    // Views are valid until the past changes.
    struct Undo {
        std::string_view key;
        std::uint64_t revision = 0;  // of the change
        KeyEvent event = KeyEvent::set;
        WallTime clock;                 // of the state, then
        std::optional<KvFound> before;  // nullopt: the key was absent
        Leased leased = {};             // of `before`
    };
    // Of memory, unless the history has a limit of bytes.
    static constexpr std::uint64_t kHistoryBytes = 256 << 20, kPinnedBytes = 64 << 20;

    // ---- recording

    // The history has these limits from now on. Between two batches.
    void limit(const HistoryLimits& limits, LogIndex applied);
    bool keeps_history() const { return whole_since_.has_value(); }
    // True: each change of the key has to be added.
    bool wants(std::string_view key) const {
        return whole_since_ || (!pins_.empty() && pinned(key));
    }
    bool wants_any() const { return whole_since_ || !pins_.empty(); }
    // Revisions never fall. Returns the record's own copy.
    Undo add(const Undo& undo);
    // Drops what is beyond the limits and not pinned, in portions that outrun add().
    void trim(LogIndex applied, WallTime clock);
    // Earlier revisions belong to another history.
    void begin_at(LogIndex first) { first_ = std::max(first_, first); }

    // ---- pins

    // The keys stay readable as of that revision until then, unless memory runs out. It must be
    // readable now. Between two batches.
    void pin(const KeyInterval& keys, LogIndex as_of, LogIndex applied, Moment until);
    void release(Moment now);
    // release() and trim() have something left to do.
    bool busy() const { return !pins_.empty() || (!whole_since_ && !pages_.empty()); }

    // ---- reading

    // The oldest revision as of which these keys can be read.
    LogIndex first(const KeyInterval& keys, LogIndex applied) const;
    // How many changes of the key are later than the revision; and the n-th of them, from 0.
    std::size_t changes_after(std::string_view key, LogIndex revision) const;
    std::optional<Undo> after(std::string_view key, LogIndex revision, std::size_t n = 0) const;
    // The keys that have records.
    const absl::btree_set<std::string_view>& keys() const { return ordered_; }
    std::uint64_t bytes() const { return bytes_; }
    // The bytes of the history that the next flush has to copy.
    std::uint64_t unflushed_bytes() const {
        return whole_since_ ? std::min(unflushed_, bytes_) : 0;
    }

    // ---- the layer beneath

    // Returns work for another thread that notes what has changed since the last call: 'p' with a
    // page's number (8 bytes, big-endian); 'p' alone: from and to which revision they are complete.
    std::function<void(KvTable&)> freeze(LogIndex applied);
    // Loads one such note. False if it cannot be read. loaded() ends it, and limit() follows.
    bool load(std::string_view name, std::string_view content);
    void loaded(LogIndex applied);
    static constexpr char kSpace = 'p';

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
    void index(const Undo& undo, std::uint64_t place, std::size_t bytes);
    std::span<const Version> versions_after(std::string_view key, LogIndex revision) const;
    std::string_view bytes_at(std::uint64_t place) const;
    std::uint64_t oldest_place() const { return first_page_ * kPageBytes + offset_; }
    void drop_oldest();

    HistoryLimits limits_;
    LogIndex first_;                       // records up to here may have been dropped
    std::optional<LogIndex> whole_since_;  // later changes of all keys are recorded
    std::vector<Pin> pins_;
    std::map<LogIndex, Moment> held_;  // revisions that pins need; the later, the longer

    std::deque<std::shared_ptr<std::string>> pages_;  // none is empty
    std::uint64_t first_page_ = 0;                    // its number
    std::size_t offset_ = 0;                          // of the oldest record, in that page
    bool sealed_ = false;                             // a flush reads the last page
    KeyHash<std::unique_ptr<Entry>> entries_;
    absl::btree_set<std::string_view> ordered_;  // their keys
    std::uint64_t bytes_ = 0;
    std::uint64_t unflushed_ = 0;  // bytes that were added since the last flush
    std::size_t added_ = 0;        // since the last trim

    std::uint64_t stored_begin_ = 0, stored_end_ = 0;  // pages in the layer beneath
    std::optional<LogIndex> stored_up_to_;             // nullopt: it has no history
};

}  // namespace raftbus
