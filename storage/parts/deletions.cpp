// SPDX-License-Identifier: MPL-2.0
#include "storage/parts/deletions.hpp"

#include <algorithm>
#include <utility>
#include <vector>

#include "storage/kv/numbers.hpp"

namespace raftbus {

void Deletions::add(std::string_view first, std::string_view last, std::uint64_t revision) {
    if (!begun_) return;
    first = first.substr(0, kKeyBytes);
    last = last.substr(0, kKeyBytes);
    auto at = by_last_.lower_bound(first);
    if (at != by_last_.end() && at->second.first <= first && last <= at->first) {
        at->second.revision = revision;
        return;
    }
    std::string from(first), to(last);
    for (; at != by_last_.end() && at->second.first <= last; at = by_last_.erase(at)) {
        from = std::min(from, at->second.first);
        to = std::max(to, at->first);
    }
    by_last_.emplace_hint(at, std::move(to), Interval{std::move(from), revision});
    if (by_last_.size() > kIntervalsMax) coarsen();
}

// Closes half of the gaps between the intervals: those whose two sides agree furthest.
void Deletions::coarsen() {
    std::vector<std::pair<std::ptrdiff_t, std::size_t>> gaps;  // common bytes, negated; place
    for (auto low = by_last_.begin(), high = std::next(low); high != by_last_.end(); low = high++) {
        const auto differs = std::ranges::mismatch(low->first, high->second.first).in1;
        gaps.emplace_back(low->first.begin() - differs, gaps.size());
    }
    const auto middle = gaps.begin() + std::ssize(gaps) / 2;
    std::ranges::nth_element(gaps, middle);
    std::vector<bool> closed(by_last_.size());
    for (auto gap = gaps.begin(); gap != middle; ++gap) closed[gap->second] = true;

    std::optional<Interval> open;
    std::size_t place = 0;
    for (auto& [last, interval] : std::exchange(by_last_, {})) {
        if (open)
            open->revision = std::max(open->revision, interval.revision);
        else
            open = std::move(interval);
        if (!closed[place++]) by_last_.emplace_hint(by_last_.end(), last, *std::exchange(open, {}));
    }
}

bool Deletions::maybe_after(std::string_view prefix, std::uint64_t revision) const {
    if (!begun_ || revision < *begun_) return true;
    prefix = prefix.substr(0, kKeyBytes);
    for (auto at = by_last_.lower_bound(prefix);
         at != by_last_.end() && at->second.first.compare(0, prefix.size(), prefix) <= 0; ++at)
        if (at->second.revision > revision) return true;
    return false;
}

std::string Deletions::encode() const {
    std::string bytes;
    append_varint(bytes, begun_.value());
    for (const auto& [last, interval] : by_last_) {
        append_sized(bytes, interval.first);
        append_sized(bytes, last);
        append_varint(bytes, interval.revision);
    }
    return bytes;
}

bool Deletions::load(std::string_view content) {
    VarintReader in(content);
    begun_ = in.number();
    while (!in.done()) {
        const std::string_view first = in.sized(), last = in.sized();
        by_last_.emplace(last, Interval{std::string(first), in.number()});
    }
    return in.ok();
}

}  // namespace raftbus
