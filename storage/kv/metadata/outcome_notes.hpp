// SPDX-License-Identifier: MPL-2.0
// outcome_notes: what the log does not say about its own entries: which commands changed nothing,
// which branch a transaction took, which keys expired before a batch. The log and these notes
// together tell every change, so that watches can begin in the past
// (storage/kv/metadata/change_history.hpp).
//
// Owns: the notes, a few bytes each, in pages by index; from where on they are complete; what has
// changed since the last flush. They are in no digest: each node has as many as its log needs. Must
// not know: who watches.
#pragma once

#include <absl/container/btree_set.h>

#include <cstdint>
#include <deque>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/types.hpp"
#include "storage/kv/metadata/appended_values.hpp"

namespace raftbus {

class KvTable;

// Its view is valid until the notes change.
struct OutcomeNote {
    // A detail with this step has the Verdicts of a transaction that contains nested ones. It
    // precedes the other details, whose steps then count along the path.
    static constexpr std::uint32_t kVerdictsStep = 1U << 30;

    enum class Kind : std::uint8_t {
        nothing,      // the command changed nothing
        expired,      // a key expired before the batch that begins here
        transaction,  // it did not simply carry out all of `then`
        detail,       // what a step did: the value that it computed, or see ErasedKeys
    };
    std::uint64_t index = 0;
    Kind kind = Kind::nothing;
    std::string_view key;               // expired; of a detail: its bytes
    bool otherwise = false;             // transaction: it took `else`
    std::vector<std::uint32_t> missed;  // transaction: which of its DELETEs found nothing, in order
    std::uint32_t step = 0;             // detail: its place in the branch
    bool in_run = false;                // detail: its bytes refer to a run of AppendedValues
};

struct OutcomeNoteLimits {
    std::uint64_t page_bytes = 4 << 10;           // a page of this size is full
    std::uint64_t bytes_max = 64 << 20;           // beyond it the oldest pages are dropped
    std::uint64_t inline_bytes_max = 256;         // longer results of APPENDs are kept as runs
    std::uint64_t appended_bytes_max = 64 << 20;  // of all such runs
};

class OutcomeNotes {
public:
    explicit OutcomeNotes(const OutcomeNoteLimits& limits = {})
        : limits_(limits), appended_(limits.appended_bytes_max) {}

    // Indexes never fall, except to the one that is kept open.
    void add(const OutcomeNote& note);
    // Further notes on the index of the last note may follow those on later indexes.
    void keep_open(std::uint64_t index) { open_ = index; }
    void add_nothing(std::uint64_t index) { add({index}); }

    // Notes the value that a step of the command at `index` has computed for the key.
    void add_computed(std::uint64_t index, std::uint32_t step, std::string_view key,
                      std::string_view value);
    // The value of such a note, valid until the notes change; nullopt if it is no longer kept.
    std::optional<std::string_view> computed(const OutcomeNote& detail) const;
    AppendedValues& appended() { return appended_; }

    // They are complete from this index on, up to what is applied.
    LogIndex first() const { return first_; }
    // The notes on the indexes from `first` to `last`, inclusive, in order.
    std::vector<OutcomeNote> between(LogIndex first, LogIndex last) const;
    // The log now begins here: changes before this index can no longer be told.
    void compact_before(LogIndex first);
    std::uint64_t bytes() const { return bytes_ + appended_.bytes(); }

    // Notes in the table what has changed since the last call: 'n' with 8 bytes, big-endian, the
    // first index of a page, and the page; 'n' alone: from which index on they are complete.
    void note_changes(KvTable& table);
    // Loads one such note. False if it cannot be read. Comes before add().
    bool load(std::string_view name, std::string_view content);
    // Call it when all are loaded, of a state up to `applied`.
    void loaded(LogIndex applied);
    static constexpr char kSpace = 'n';

private:
    struct Page {
        std::uint64_t first = 0;  // index of its first note
        std::uint64_t last = 0;
        std::string bytes;
    };
    void drop_first_page();

    OutcomeNoteLimits limits_;
    AppendedValues appended_;
    std::deque<Page> pages_;  // by index
    std::uint64_t open_ = 0;  // The page that ends with this index takes no later index.
    std::uint64_t bytes_ = 0;
    LogIndex first_{1};
    bool first_known_ = false;                // it was loaded
    bool first_changed_ = true;               // since the last flush
    absl::btree_set<std::uint64_t> changed_;  // first indexes of pages, also of dropped ones
};

// Notes the keys that one step deletes without naming them, as details of a few KiB. Each key is
// written as far as it differs from the one before.
class ErasedKeys {
public:
    ErasedKeys(OutcomeNotes& notes, std::uint64_t index, std::uint32_t step)
        : notes_(notes), note_{index, OutcomeNote::Kind::detail, {}, false, {}, step} {}
    void add(std::string_view key);
    // Notes the rest.
    void finish();
    // Of those that were added.
    const std::string& first() const { return first_.value(); }
    const std::string& last() const { return last_; }

    // Calls `use` with each key of such a detail.
    static void each(const OutcomeNote& detail, const std::function<void(std::string_view)>& use);
    // Returns the number of its keys, which is much faster than listing them.
    static std::uint64_t count(const OutcomeNote& detail);

private:
    OutcomeNotes& notes_;
    OutcomeNote note_;
    std::string detail_;  // the keys that are not noted yet
    std::optional<std::string> first_;
    std::string last_;
};

}  // namespace raftbus
