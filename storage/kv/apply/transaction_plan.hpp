// SPDX-License-Identifier: MPL-2.0
// transaction_plan: finds out what the steps of a branch would meet, before any is carried out. So
// a transaction happens whole or not at all, and nothing ever has to be undone.
//
// Owns: everything that keeps a step from being carried out. It changes nothing. Must not know:
// conditions, replies.
#pragma once

#include <algorithm>
#include <span>

#include "storage/commands/transaction.hpp"
#include "storage/kv/apply/key_writer.hpp"
#include "storage/kv/apply/planned_writes.hpp"

namespace raftbus {

// The value that an update computes from the `old` one. The plan must have found no obstacle.
std::string updated_value(const TransactionStep& step, std::optional<std::string_view> old);
// The outcome of a write that names a lease that is not alive.
inline Obstructed lease_is_gone(std::uint64_t lease) {
    return {.by = Obstacle::lease_expired, .wanted = lease};
}

// Counts the keys that the conditions and COUNTs of one transaction visit. The largest range is
// free, so a transaction with one range works on a store of any size.
class WalkBudget {
public:
    explicit WalkBudget(const KvParts& parts);
    // Counts one range.
    void add(std::uint64_t keys) {
        sum_ += keys;
        largest_ = std::max(largest_, keys);
    }
    // False under OldRules::unbounded_transactions.
    bool limited() const { return limit_ != UINT64_MAX; }
    bool used() const { return sum_ > 0; }
    std::optional<Obstructed> obstacle() const;

private:
    std::uint64_t limit_;
    std::uint64_t sum_ = 0, largest_ = 0;
};

class TransactionPlan {
public:
    // `bytes_max`: adding up what the steps return ends beyond it. `walked`: by the conditions.
    TransactionPlan(std::span<const TransactionStep> steps, KeyWriter& keys,
                    std::uint64_t bytes_max, const WalkBudget& walked);

    // False: not done yet.
    bool go_on(Work& work);
    // Of the values that the steps return, apart from those of scans that may end early.
    std::uint64_t bytes() const { return bytes_; }
    const std::optional<Obstructed>& obstacle() const { return obstacle_; }

private:
    using Held = PlannedWrites::Held;

    bool plan(const TransactionStep& step, Work& work);
    bool measure(const TransactionStep& step, Work& work);
    bool measure_whole(const TransactionStep& step, Work& work);
    bool measure_stored(const TransactionStep& step, Work& work);
    void count_written(std::uint64_t bytes);
    std::optional<Held> before(const TransactionStep& step, Work& work);
    Held after(const TransactionStep& step, const Held& before);

    const std::span<const TransactionStep> steps_;
    KeyWriter& keys_;
    const std::uint64_t bytes_max_;
    PlannedWrites planned_;
    Quotas quotas_;  // as they would be; deleted ranges are not taken off
    std::uint64_t bytes_ = 0;
    std::uint64_t written_bytes_ = 0;  // of the values that the steps so far would write
    WalkBudget walked_;
    const bool measures_;  // the COUNTs could exceed the budget, so their ranges are walked first
    std::optional<RangeWalk> walk_;          // of the COUNT that is being measured
    std::uint64_t walk_keys_ = 0;            // that this walk has visited
    std::optional<KeyInterval> unmeasured_;  // The rest of a whole scan that is being measured.
    std::optional<Obstructed> obstacle_;
};

}  // namespace raftbus
