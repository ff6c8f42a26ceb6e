// SPDX-License-Identifier: MPL-2.0
// table: what has changed since the last flush, in the order of the keys. A deletion is an entry,
// too, since it hides the key in the layers beneath. A large deletion is one erased range instead,
// so that its memory does not depend on the number of keys.
//
// Single keys are found by hash: a search in the tree misses the cache at every level. Only a key
// that is new to the table has to be put into its place in the order. New keys wait for that until
// they are many or the order is read, because sorted insertions share most of their path.
//
// Owns: the entries and the memory of their bytes, which is freed all at once with the table.
#pragma once

#include <absl/container/btree_map.h>

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "messages/local/reads.hpp"
#include "storage/kv/key_hash.hpp"
#include "storage/kv/note_run.hpp"
#include "storage/kv/scan_gaps.hpp"
#include "storage/kv/table_key.hpp"

namespace raftbus {

// Memory that only grows, in large blocks. The system gets them back with the arena; malloc might
// keep them.
class Arena {
public:
    // Never null; aligned to 8; valid as long as the arena.
    char* allocate(std::size_t bytes);

private:
    static constexpr std::size_t kBlockBytes = 1 << 20;
    static constexpr std::size_t kLarge = 64 << 10;  // from this size on: a block of its own
    static constexpr std::size_t kAlignment = 8;
    static_assert(kLarge <= kBlockBytes, "what is not large fits into a new block");
    static_assert(kAlignment <= __STDCPP_DEFAULT_NEW_ALIGNMENT__, "large blocks come from new");
    struct Unmap {
        void operator()(char* block) const;
    };

    std::vector<std::unique_ptr<char, Unmap>> blocks_;
    std::vector<std::unique_ptr<char[]>> large_;
    char* free_ = nullptr;
    std::size_t free_bytes_ = 0;
};

// Returns an upper estimate of the size of a key in a sorted file, in which it follows `previous`.
std::uint64_t stored_key_bytes(std::string_view key, std::string_view previous);

class KvTable {
public:
    // The last write of a key. Its bytes follow it in memory.
    struct Record {
        std::uint64_t revision;
        std::uint32_t size;             // of the value
        std::uint32_t room : 30;        // for the value and what precedes it
        std::uint32_t timed : 1;        // an expiry time precedes the value
        std::uint32_t with_origin : 1;  // The key's origin follows that time.
        std::string_view value() const {
            return {bytes() + timed * sizeof(WallTime) + with_origin * sizeof(KeyOrigin), size};
        }
        WallTime expires_at() const;  // 0: never
        KeyOrigin origin() const;

    private:
        friend class KvTable;
        const char* bytes() const { return reinterpret_cast<const char*>(this + 1); }
        char* bytes() { return reinterpret_cast<char*>(this + 1); }
    };
    // Stays in its place as long as the table lives.
    struct Entry {
        TableKey key;
        Record* record;  // null: the key was deleted
    };
    using Map = absl::btree_map<TableKey, const Entry*, TableKeyOrder>;

    // `keys`: how many there may be soon; the table grows beyond that.
    explicit KvTable(std::size_t keys = 0) { index_.reserve(keys); }

    // Returns false if the table already held a value for the key.
    bool set(std::string_view key, std::string_view value, std::uint64_t revision,
             WallTime expires_at = {}, KeyOrigin origin = {});
    void erase(std::string_view key);
    // Erases the key, and hides all keys from `first` to that one in the layers beneath. The caller
    // has erased the others.
    void erase_through(std::string_view first, std::string_view key);
    // A named record to be written along with the keys; nullopt: its deletion. The first byte of
    // the name says which part of the state it belongs to.
    void note(std::string name, std::optional<std::string> content);
    // All notes of one part of the state; once.
    void note(NoteRun run) { run_ = std::move(run); }

    // The first call after a change completes the order, so it must precede any call from a second
    // thread.
    const Map& entries() const;
    // The layers beneath have no key in these ranges. An entry takes precedence over a range.
    const KvGaps& erased_ranges() const { return erased_; }
    bool hides(std::string_view key) const { return !erased_.empty() && erased_.find(key); }
    // Returns an upper estimate of the size of one tombstone for each key in those ranges.
    std::uint64_t range_tombstone_bytes() const { return range_tombstone_bytes_; }
    // Returns an upper bound of the number of keys that the table deletes in the layers beneath.
    std::uint64_t erased_beneath() const { return erased_beneath_; }
    // Deletions included; null if the table has no entry for the key.
    const Entry* find(std::string_view key) const;
    // Returns nullopt if the layers beneath decide, and null if the key was deleted.
    std::optional<const Record*> record_of(std::string_view key) const {
        if (const Entry* const entry = find(key)) return entry->record;
        return hides(key) ? std::optional<const Record*>(nullptr) : std::nullopt;
    }
    // These keys will be looked up next: prefetches what that takes, without waiting for it.
    void expect(std::span<const std::string_view> keys) const;
    void expect(ExpectedKeys& group) const { index_.expect(group); }
    // In the order of their names.
    using UseNote =
        std::function<void(std::string_view name, std::optional<std::string_view> content)>;
    void each_note(const UseNote& use) const;
    std::uint64_t note_bytes() const;
    // Frees the notes, which bytes() does not count. Another thread may read the keys meanwhile.
    void drop_notes() {
        notes_.clear();
        run_ = {};
    }

    // Of memory, roughly; never falls: a value that was replaced by a larger one still counts.
    std::uint64_t bytes() const { return bytes_ + erased_.bytes() + erased_.size() * kRangeBytes; }
    // Roughly how many keys more there are than in the layers beneath. A key that was set counts as
    // new.
    std::int64_t more_keys() const { return more_keys_; }

private:
    static constexpr std::uint64_t kRangeBytes = 128;  // The memory of a range, without its keys.

    static constexpr std::size_t kUnorderedMax = 1'024;  // Their insertion takes about 1 ms.

    void complete_order() const;
    Record*& record(std::string_view key);
    Entry* make_entry(std::string_view key);
    Record* make_record(std::size_t bytes);
    char* allocate(std::size_t bytes);

    Arena arena_;  // the entries; the bytes of long keys; the records
    KeyHash<Entry*> index_;
    // Each entry of index_ is in exactly one of these two.
    mutable Map entries_;
    mutable std::vector<const Entry*> unordered_;
    absl::btree_map<std::string, std::optional<std::string>> notes_;
    NoteRun run_;
    KvGaps erased_{{.gaps_max = SIZE_MAX, .bytes_max = UINT64_MAX}};
    std::string last_erased_;  // The key of the last erase_through().
    std::uint64_t range_tombstone_bytes_ = 0, erased_beneath_ = 0;
    std::uint64_t bytes_ = 0;
    std::int64_t more_keys_ = 0;
};

// Runs ahead of a loop over a table's entries and prefetches them, because the order of the keys
// is random in memory. The map must not change meanwhile.
class EntryPrefetcher {
public:
    explicit EntryPrefetcher(const KvTable::Map& entries)
        : next_(entries.begin()), end_(entries.end()) {
        constexpr int kEntriesAhead = 8;
        for (int i = 0; i < kEntriesAhead; ++i) advance();
    }

    // Call it once for each entry. A key's first record follows its entry in the arena.
    void advance() {
        constexpr std::size_t kLineBytes = 64, kLines = 3;
        if (next_ == end_) return;
        const char* const memory = reinterpret_cast<const char*>(next_->second);
        for (std::size_t line = 0; line < kLines; ++line)
            __builtin_prefetch(memory + line * kLineBytes);
        ++next_;
    }

private:
    KvTable::Map::const_iterator next_, end_;
};

}  // namespace raftbus
