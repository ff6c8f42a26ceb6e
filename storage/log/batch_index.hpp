// SPDX-License-Identifier: MPL-2.0
// batch_index: where each batch of the log is stored on disk.
//
// Owns: one small entry per batch, in memory. Must not know: files, the batches' contents.
#pragma once

#include <cstdint>
#include <vector>

#include "messages/raft/batch.hpp"

namespace raftbus {

struct BatchLocation {
    LogIndex first;
    Term term;
    std::uint64_t segment = 0;  // its number
    std::uint64_t count = 0;
    std::uint32_t offset = 0;  // of the record in the segment
    std::uint32_t bytes = 0;   // of the record, with header and padding
    std::uint32_t body = 0;    // where the body begins in the record
    bool tick = false;         // The batch is one entry, however many indexes it skips.

    LogIndex end() const { return first + count; }
    EntryId last() const { return {end().previous(), term}; }
};

class BatchIndex {
public:
    // The entry before the oldest one that is kept; {0, 0} if none was dropped.
    EntryId before_first() const { return before_first_; }
    // The end of the log; before_first() if it is empty.
    EntryId last() const { return batches_.empty() ? before_first_ : batches_.back().last(); }
    LogIndex first() const { return before_first_.index.next(); }

    // CHECKs that the batch follows the log's end, in the log and on disk.
    void add(const BatchLocation& batch);
    // True if the log can be truncated there: a batch starts at `from`, or the next one would.
    bool is_edge(LogIndex from) const;
    // Forgets all batches from `from` on, which must be an edge (CHECKed).
    void truncate_from(LogIndex from);

    // Forgets all batches up to `entry`, which must be the last one of a batch, or before_first()
    // (CHECKed).
    void drop_to(EntryId entry);
    // Forgets everything: the log continues after `entry`.
    void restart_after(EntryId entry);

    // The batches from the one that holds `from` on, in order; end() if no batch holds it.
    using Iterator = std::vector<BatchLocation>::const_iterator;
    Iterator find(LogIndex from) const;
    Iterator end() const { return batches_.end(); }

    // Returns the number of entries after `after`, up to `last`. Both must be ends of batches.
    std::uint64_t entries_between(LogIndex after, LogIndex last) const;

    // The first entry of each run of equal terms, ascending.
    std::vector<EntryId> term_starts() const;

private:
    EntryId before_first_;
    std::vector<BatchLocation> batches_;  // in order of index, without gaps
    std::vector<BatchLocation> skips_;    // Those of the batches that skip indexes.
};

}  // namespace raftbus
