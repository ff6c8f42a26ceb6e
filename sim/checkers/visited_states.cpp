// SPDX-License-Identifier: MPL-2.0
#include "sim/checkers/visited_states.hpp"

#include <algorithm>

namespace raftbus::sim {

// The revision of an absent key cannot be seen, so it is only a bound, not a part of the key.
VisitedStates::Key VisitedStates::key_of(const PlacedBits& placed,
                                         const RegisterState& state) const {
    return Key(PlacedBits(placed.begin(), placed.begin() + known_words_),
               state.present ? state.revision : 0, state.value, state.present, state.exact,
               state.owes_a_look);
}

bool VisitedStates::is_worse(const PlacedBits& placed, const RegisterState& state,
                             const Rest& than) const {
    if (state.revision < than.revision) return false;
    for (std::size_t i = 0; i < than.unknown.size(); ++i)
        if (than.unknown[i] & ~placed[known_words_ + i]) return false;
    return true;
}

bool VisitedStates::covers(const PlacedBits& placed, const RegisterState& state) const {
    if (dead_.empty()) return false;
    const auto found = dead_.find(key_of(placed, state));
    if (found == dead_.end()) return false;
    return std::any_of(found->second.begin(), found->second.end(),
                       [&](const Rest& rest) { return is_worse(placed, state, rest); });
}

void VisitedStates::add(const PlacedBits& placed, const RegisterState& state) {
    const auto unknown = placed.begin() + known_words_;
    dead_[key_of(placed, state)].push_back(
        {PlacedBits(unknown, unknown + unknown_words_), state.revision});
}

}  // namespace raftbus::sim
