// SPDX-License-Identifier: MPL-2.0
// far_terms: how a node gets to a term that no cluster can have reached by its own campaigns. Pure.
//
// A forged message may carry any term. The greatest would leave no room for another election, so a
// term that is far ahead is approached by steps. Nodes that were told different terms still meet.
#pragma once

#include <algorithm>

#include "base/types.hpp"

namespace raftbus {

// The term that a node in term `own` enters when it hears of `seen`: that one, unless it is far.
constexpr Term limit_term_jump(Term seen, Term own) {
    constexpr std::uint64_t kAtOnce = 1ULL << 52;
    constexpr std::uint64_t kStep = 1ULL << 20;
    static_assert(kAtOnce + kStep < kIndexEnd, "clients are told terms, too");
    return std::min(seen, Term(std::max(kAtOnce, own.value + kStep)));
}

}  // namespace raftbus
