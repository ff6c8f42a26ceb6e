// SPDX-License-Identifier: MPL-2.0
#include "storage/kv/deletion/range_erasure.hpp"

#include <array>

namespace raftbus {
namespace {

constexpr std::size_t kExpectedTogether = 16;  // keys

}  // namespace

RangeErasure::RangeErasure(const KeyInterval& range, std::uint64_t limit, KeyWriter& keys,
                           std::uint32_t step)
    : range_(range),
      limit_(limit ? limit : UINT64_MAX),
      walk_(range),
      notes_(keys.parts.outcome_notes, keys.revision(), step) {}

bool RangeErasure::go_on(KeyWriter& keys, Work& work) {
    for (;;) {
        if (!erase_doomed(keys, work)) return false;
        if (walk_.done() || erased_ == limit_) break;
        const std::optional<ScanAnswer> part = walk_.next(keys.target, work, limit_ - erased_);
        if (!part) return false;
        doomed_.assign(part->items.rbegin(), part->items.rend());
    }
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

bool RangeErasure::erase_doomed(KeyWriter& keys, Work& work) {
    for (; !doomed_.empty(); doomed_.pop_back(), ++erased_) {
        const std::string_view key = doomed_.back().key.view();
        if (!work.left()) return false;
        if (erased_ % kExpectedTogether == 0) expect_doomed(keys.target);
        if (!keys.ready(key, work)) {
            for (auto later = doomed_.rbegin() + 1; later != doomed_.rend(); ++later)
                keys.target.fetch_along(later->key.view());
            return false;
        }
        work.spend(Work::kCommand);
        keys.erase_in_range(key);
        notes_.add(key);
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
