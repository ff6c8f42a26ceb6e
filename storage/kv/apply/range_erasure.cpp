// SPDX-License-Identifier: MPL-2.0
#include "storage/kv/apply/range_erasure.hpp"

#include <algorithm>
#include <array>

namespace raftbus {
namespace {

constexpr std::size_t kExpectedTogether = 16;  // keys

std::uint64_t memory_of(std::string_view key, const TakenKey* taken) {
    constexpr std::uint64_t kEntryBytes = 64;
    return kEntryBytes + key.size() + (taken ? sizeof *taken + taken->record.value.size() : 0);
}

}  // namespace

RangeErasure::RangeErasure(const KeyInterval& range, std::uint64_t limit, KeyWriter& keys,
                           std::uint32_t step)
    : range_(range),
      limit_(limit ? limit : UINT64_MAX),
      walk_(range),
      notes_(keys.parts.outcome_notes, keys.revision(), step) {
    walk_.read_records();
}

bool RangeErasure::go_on(KeyWriter& keys, Work& work) {
    for (;;) {
        if (!erase_doomed(keys, work)) return false;
        if (walk_.done() || erased_ == limit_) break;
        std::optional<ScanAnswer> part = walk_.next(keys.target, work, limit_ - erased_);
        if (!part) return false;
        if (erased_ == 0 && part->more) keys.tell_large_deletion(range_);
        doomed_ = std::move(part->items);
        std::ranges::reverse(doomed_);
    }
    if (!report_taken(std::nullopt, keys, work)) return false;
    if (erased_ > 0 && !announced_)
        keys.parts.deletions.add(notes_.first(), notes_.last(), keys.revision());
    notes_.finish();
    return true;
}

std::optional<bool> RangeErasure::announce(KeyWriter& keys, Work& work) {
    CHECK(limit_ == UINT64_MAX && erased_ > 0 && !announced_);
    ScanQuery last = range_.query();
    move_past(last, notes_.last());
    last.limit = 1;
    last.keys_only = last.reverse = true;
    const std::optional<ScanAnswer> found = keys.target.read(last, work);
    if (!found) return std::nullopt;
    if (found->items.empty()) return false;
    keys.parts.deletions.add(notes_.first(), found->items[0].key.view(), keys.revision());
    notes_.finish();
    keys.parts.outcome_notes.keep_open(keys.revision());
    return announced_ = true;
}

bool RangeErasure::take(std::string_view key, KeyWriter& keys) {
    CHECK(announced_);
    if (!range_.contains(key) || key <= *passed_ || taken_.contains(key)) return false;
    const auto& taken = taken_.emplace(key, keys.take(key)).first->second;
    taken_bytes_ += memory_of(key, taken.get());
    return true;
}

bool RangeErasure::erase_doomed(KeyWriter& keys, Work& work) {
    for (; !doomed_.empty(); doomed_.pop_back()) {
        const std::string_view key = doomed_.back().key.view();
        if (!work.left() || !report_taken(key, keys, work)) return false;
        if (passed_ && key <= *passed_) continue;
        if (erased_ % kExpectedTogether == 0) expect_doomed(keys.target);
        if (!keys.ready(key, work)) {
            for (auto later = doomed_.rbegin() + 1; later != doomed_.rend(); ++later)
                keys.expect_change(later->key.view());
            return false;
        }
        work.spend(Work::kCommand);
        const bool large = erased_ >= keys.parts.deletion_limits.detach_after_keys;
        keys.erase_in_range(doomed_.back(),
                            large ? std::optional<std::string_view>(range_.start) : std::nullopt);
        notes_.add(key);
        passed_ = key;
        ++erased_;
    }
    return true;
}

// Reports the taken keys up to `last`, or all of them. Returns false if the work has run out.
bool RangeErasure::report_taken(std::optional<std::string_view> last, KeyWriter& keys, Work& work) {
    for (; !taken_.empty() && (!last || taken_.begin()->first <= *last);
         taken_.erase(taken_.begin())) {
        if (!work.left()) return false;
        work.spend(Work::kCommand);
        const auto& [key, taken] = *taken_.begin();
        if (taken) {
            keys.report(key, *taken);
            notes_.add(key);
            ++erased_;
        }
        taken_bytes_ -= memory_of(key, taken.get());
        passed_ = key;
    }
    return true;
}

// Their places are anywhere in memory: one wait for all is much shorter than one for each.
void RangeErasure::expect_doomed(CommandTarget& target) const {
    std::array<std::string_view, kExpectedTogether> keys;
    const std::size_t count = std::min(keys.size(), doomed_.size());
    for (std::size_t i = 0; i < count; ++i) keys[i] = doomed_[doomed_.size() - 1 - i].key.view();
    target.expect({keys.data(), count});
}

}  // namespace raftbus
