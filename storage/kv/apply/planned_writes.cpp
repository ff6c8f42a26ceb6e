// SPDX-License-Identifier: MPL-2.0
#include "storage/kv/apply/planned_writes.hpp"

#include <algorithm>

#include "base/check.hpp"

namespace raftbus {

void PlannedWrites::add(Held written) {
    CHECK(size() < steps_.size(), "each step is planned once");
    written_.push_back(std::move(written));
}

void PlannedWrites::update_indexes(Work& work) {
    for (; indexed_ < size(); ++indexed_) {
        const TransactionStep& step = steps_[indexed_];
        if (step.reads()) continue;
        work.spend(Work::kItem);
        if (written_[indexed_].size) {
            writes_.emplace(step.key, indexed_);
            absent_.key_set(step.key);
            continue;
        }
        CHECK(step.kind != StepKind::erase_range || step.limit == 0,
              "no step follows a deletion with a limit");
        const KeyInterval deleted =
            step.on_range() ? KeyInterval::of(step.key, step.end) : KeyInterval::of_key(step.key);
        absent_.add(deleted.start, deleted.end);
        cleared_.add(deleted.start, deleted.end);
    }
}

std::optional<PlannedWrites::Held> PlannedWrites::find(std::string_view key, Work& work) {
    update_indexes(work);
    if (absent_.find(key)) return Held();
    const auto next = writes_.upper_bound({key, SIZE_MAX});
    if (next == writes_.begin() || std::prev(next)->first != key) return std::nullopt;
    return written_[std::prev(next)->second];
}

PlannedWrites::Totals PlannedWrites::totals_in(const KeyInterval& range, Work& work) {
    update_indexes(work);
    Totals totals;
    for (auto write = writes_.lower_bound({range.start, 0});
         write != writes_.end() && range.contains(write->first); ++write) {
        ++totals.writes;
        totals.key_bytes += write->first.size();
        totals.value_bytes += written_[write->second].size.value();
    }
    work.spend(totals.writes * Work::kPassed);
    return totals;
}

// The cleared ranges never touch, so at most one of them covers the edge of the range.
KeyInterval PlannedWrites::spared_part(KeyInterval range, bool reverse, Work& work) {
    update_indexes(work);
    const KvGaps::Map& gaps = cleared_.all();
    if (!reverse) {
        if (const KvGaps::End* end = cleared_.find(range.start)) {
            if (!*end) return {.start = "", .end = ""};
            range.start = **end;
        }
        const auto next = gaps.upper_bound(range.start);
        if (next != gaps.end() && range.contains(next->first)) range.end = next->first;
        return range;
    }
    auto next = range.end ? gaps.lower_bound(*range.end) : gaps.end();
    const auto reaches_end = [&](const KvGaps::End& end) {
        return !end || (range.end && *end >= *range.end);
    };
    if (next != gaps.begin() && reaches_end(std::prev(next)->second)) {
        --next;
        range.end = next->first;
    }
    if (next != gaps.begin()) range.start = std::max(range.start, std::prev(next)->second.value());
    return range;
}

}  // namespace raftbus
