// SPDX-License-Identifier: MPL-2.0
// planned_writes: what the steps of a transaction that are planned so far would do to the keys.
//
// A question takes logarithmic time, whatever the steps are. The first question after a step adds
// that step to the indexes, so a transaction that only writes, or has one step, needs no index.
//
// Invariant: the indexes describe exactly the first `indexed_` steps. Must not know: the stored
// keys, obstacles.
#pragma once

#include <absl/container/btree_set.h>

#include <span>
#include <vector>

#include "storage/commands/transaction.hpp"
#include "storage/kv/key_interval.hpp"
#include "storage/kv/work.hpp"

namespace raftbus {

class PlannedWrites {
public:
    // What a key holds.
    struct Held {
        std::optional<std::uint64_t> size;  // Nullopt means that the key is absent.
        std::string digits = {};            // The value, if it is short enough to be a number.
    };
    // The sums over some steps that write a value.
    struct Totals {
        std::uint64_t writes = 0, key_bytes = 0, value_bytes = 0;
    };

    // The steps must outlive this object.
    explicit PlannedWrites(std::span<const TransactionStep> steps) : steps_(steps) {}

    // Returns the number of planned steps, which is the position of the next one.
    std::size_t size() const { return written_.size(); }
    // The next step would write this value. It has no size if the step reads or deletes.
    void add(Held written);

    // Returns what the key would hold, or nullopt if that is what the store holds.
    std::optional<Held> find(std::string_view key, Work& work);
    // Includes the values that a later step replaces or deletes. Each write adds to the time.
    Totals totals_in(const KeyInterval& range, Work& work);
    // Returns the first part of the range, or in reverse the last part, whose stored keys no step
    // deletes. The result is empty if no such part exists.
    KeyInterval spared_part(KeyInterval range, bool reverse, Work& work);
    // The store has no key in this range, so spared_part() need not return it again.
    void note_empty(const KeyInterval& range) { cleared_.add(range.start, range.end); }

private:
    static constexpr GapLimits kUnlimited{.gaps_max = SIZE_MAX, .bytes_max = UINT64_MAX};

    void update_indexes(Work& work);

    const std::span<const TransactionStep> steps_;
    std::vector<Held> written_;  // One for each planned step.
    std::size_t indexed_ = 0;
    // The key and the position of each step that writes a value.
    absl::btree_set<std::pair<std::string_view, std::size_t>> writes_;
    KvGaps absent_{kUnlimited};   // A step deletes these keys, and no later step writes them.
    KvGaps cleared_{kUnlimited};  // No stored key in these ranges survives the steps.
};

}  // namespace raftbus
