// SPDX-License-Identifier: MPL-2.0
#include "base/suggest.hpp"

#include <algorithm>
#include <utility>

namespace raftbus {

std::size_t edit_distance(std::string_view a, std::string_view b) {
    std::vector<std::size_t> before_last, last(b.size() + 1), row(b.size() + 1);
    for (std::size_t j = 0; j <= b.size(); ++j) last[j] = j;
    for (std::size_t i = 1; i <= a.size(); ++i) {
        row[0] = i;
        for (std::size_t j = 1; j <= b.size(); ++j) {
            const std::size_t replace = last[j - 1] + (a[i - 1] == b[j - 1] ? 0 : 1);
            row[j] = std::min({last[j] + 1, row[j - 1] + 1, replace});
            const bool swapped = i > 1 && j > 1 && a[i - 1] == b[j - 2] && a[i - 2] == b[j - 1];
            if (swapped) row[j] = std::min(row[j], before_last[j - 2] + 1);
        }
        before_last = std::exchange(last, row);
    }
    return last[b.size()];
}

std::string nearest(std::string_view word, const std::vector<std::string>& candidates) {
    std::string best;
    std::size_t best_distance = std::max<std::size_t>(1, word.size() / 3) + 1;
    for (const std::string& candidate : candidates) {
        // The distance is at least the difference in length, so a huge word costs nothing.
        if (word.size() >= candidate.size() + best_distance) continue;
        const std::size_t distance = edit_distance(word, candidate);
        if (distance < best_distance) {
            best_distance = distance;
            best = candidate;
        }
    }
    if (!best.empty() || word.size() < 2) return best;
    const auto longer =
        std::find_if(candidates.begin(), candidates.end(),
                     [&](const auto& candidate) { return candidate.starts_with(word); });
    return longer == candidates.end() ? std::string{} : *longer;
}

std::string did_you_mean(std::string_view word, const std::vector<std::string>& candidates,
                         const std::string& fallback) {
    const std::string meant = nearest(word, candidates);
    return meant.empty() ? fallback : "did you mean " + meant + "?";
}

}  // namespace raftbus
