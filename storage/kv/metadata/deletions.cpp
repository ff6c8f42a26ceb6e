// SPDX-License-Identifier: MPL-2.0
#include "storage/kv/metadata/deletions.hpp"

#include <absl/container/inlined_vector.h>

#include <algorithm>
#include <utility>
#include <vector>

#include "storage/commands/numbers.hpp"

namespace raftbus {

void Deletions::add(std::string_view first, std::string_view last, std::uint64_t revision) {
    if (!begun_) return;
    if (keys_.capacity() - keys_.size() < 2 * kKeyBytes) drop_unused_keys();
    const Interval added = keep({last.substr(0, kKeyBytes), first.substr(0, kKeyBytes)});
    if (split_)
        add_splitting(added, revision);
    else
        add_merging(added, revision);
    if (revisions_.size() > kIntervalsMax) coarsen();
}

// Copies the ends of the interval to keys_.
Deletions::Interval Deletions::keep(Interval interval) {
    const auto copy = [this](std::string_view key) {
        CHECK(keys_.capacity() - keys_.size() >= key.size(), "the earlier keys stay in place");
        keys_.append_range(key);
        return std::string_view(keys_.data() + keys_.size() - key.size(), key.size());
    };
    const std::string_view last = copy(interval.last);
    return {last, interval.first == last ? last : copy(interval.first)};
}

void Deletions::drop_unused_keys() {
    std::size_t used = 0;
    for (const auto& [interval, revision] : revisions_)
        used += interval.first.size() + interval.last.size();
    const std::vector<char> old_keys = std::exchange(keys_, {});
    keys_.reserve(2 * used + 8 * kKeyBytes);
    for (const auto& [interval, revision] : std::exchange(revisions_, {}))
        revisions_.emplace_hint(revisions_.end(), keep(interval), revision);
}

void Deletions::add_merging(Interval added, std::uint64_t revision) {
    const std::string_view last = added.last;
    auto at = revisions_.lower_bound({added.first, {}});
    for (; at != revisions_.end() && at->first.first <= last; at = revisions_.erase(at))
        added = {std::max(added.last, at->first.last), std::min(added.first, at->first.first)};
    revisions_.emplace_hint(at, added, revision);
}

// What remains of an older interval shares an end with the new one, whose revision counts there.
void Deletions::add_splitting(Interval added, std::uint64_t revision) {
    absl::InlinedVector<std::pair<Interval, std::uint64_t>, 2> remains;
    auto at = revisions_.lower_bound({added.first, {}});
    for (; at != revisions_.end() && at->first.first <= added.last; at = revisions_.erase(at)) {
        const auto& [old, old_revision] = *at;
        if (old.first < added.first) remains.push_back({{added.first, old.first}, old_revision});
        if (old.last > added.last) remains.push_back({{old.last, added.last}, old_revision});
    }
    at = revisions_.emplace_hint(at, added, revision);
    for (const auto& remainder : remains) at = revisions_.insert(at, remainder);
}

// Closes half of the gaps between the intervals: those whose two sides agree furthest. Split
// intervals touch, so their outer ends are compared, and a wide interval is the last to be merged.
void Deletions::coarsen() {
    std::vector<std::pair<std::ptrdiff_t, std::size_t>> gaps;  // common bytes, negated; place
    for (auto low = revisions_.begin(), high = std::next(low); high != revisions_.end();
         low = high++) {
        const std::string_view left = split_ ? low->first.first : low->first.last;
        const std::string_view right = split_ ? high->first.last : high->first.first;
        gaps.emplace_back(left.begin() - std::ranges::mismatch(left, right).in1, gaps.size());
    }
    const auto middle = gaps.begin() + std::ssize(gaps) / 2;
    std::ranges::nth_element(gaps, middle);
    std::vector<bool> closed(revisions_.size());
    for (auto gap = gaps.begin(); gap != middle; ++gap) closed[gap->second] = true;

    std::optional<std::string_view> first;
    std::uint64_t newest = 0;
    std::size_t place = 0;
    for (const auto& [interval, revision] : std::exchange(revisions_, {})) {
        if (!first) first = interval.first;
        newest = std::max(newest, revision);
        if (closed[place++]) continue;
        revisions_.emplace_hint(revisions_.end(),
                                Interval{interval.last, *std::exchange(first, {})},
                                std::exchange(newest, 0));
    }
}

bool Deletions::maybe_after(std::string_view prefix, std::uint64_t revision) const {
    if (!begun_ || revision < *begun_) return true;
    prefix = prefix.substr(0, kKeyBytes);
    for (auto at = revisions_.lower_bound({prefix, {}});
         at != revisions_.end() && at->first.first.compare(0, prefix.size(), prefix) <= 0; ++at)
        if (at->second > revision) return true;
    return false;
}

std::string Deletions::encode() const {
    std::string bytes;
    append_varint(bytes, begun_.value());
    for (const auto& [interval, revision] : revisions_) {
        append_sized(bytes, interval.first);
        append_sized(bytes, interval.last);
        append_varint(bytes, revision);
    }
    return bytes;
}

bool Deletions::load(std::string_view content) {
    revisions_.clear();
    keys_.assign(content.begin(), content.end());
    VarintReader in({keys_.data(), keys_.size()});
    begun_ = in.number();
    while (!in.done()) {
        const std::string_view first = in.sized(), last = in.sized();
        revisions_.emplace(Interval{last, first}, in.number());
    }
    return in.ok();
}

}  // namespace raftbus
