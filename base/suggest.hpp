// SPDX-License-Identifier: MPL-2.0
// suggest: "did you mean …?"
#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace raftbus {

// The number of insertions, deletions, replacements and swaps of neighbours that turn one word into
// the other.
std::size_t edit_distance(std::string_view a, std::string_view b);

// The candidate that was most likely meant: the nearest one that is close enough, or else one that
// begins with the word. Empty if there is none.
std::string nearest(std::string_view word, const std::vector<std::string>& candidates);

// Returns the next step for a misspelt word: "did you mean …?", or else `fallback`.
std::string did_you_mean(std::string_view word, const std::vector<std::string>& candidates,
                         const std::string& fallback = {});

}  // namespace raftbus
