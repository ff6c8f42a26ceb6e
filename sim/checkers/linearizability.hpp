// SPDX-License-Identifier: MPL-2.0
// linearizability: judges a history of client operations, key by key.
//
// Owns: the verdict and its text. Must not know: where the history comes from.
//
// Linearizability is local (Herlihy & Wing 1990): a history is linearizable if and only if what
// happened to each key is. revision_order checks across keys that there is one log.
#pragma once

#include <cstdint>
#include <string>
#include <variant>
#include <vector>

#include "sim/checkers/history.hpp"
#include "sim/checkers/register_search.hpp"

namespace raftbus::sim {

struct NotLinearizable {
    std::string key;
    std::string reason;  // in words, where there is a simple one; or empty
    // Where the longest linearization got stuck: its last few operations, and those that were in
    // flight then, none of which can come next.
    std::vector<Operation> placed;
    std::vector<Operation> waiting;
};
// The search was given up. A verdict about the search, not about the history.
struct Undecided {
    std::string key;
};
using Verdict = std::variant<Linearizable, NotLinearizable, Undecided>;

// The most states that are visited per key: about 100 MB and a second. A linearizable history
// commonly visits little more than one per operation.
inline constexpr std::uint64_t kStatesMax = 300'000;

// NotLinearizable comes before Undecided, and the lower key first.
Verdict check_linearizability(const History& history, std::uint64_t states_max = kStatesMax);

// Several lines: the key, the reason, the operations one per line.
std::string to_text(const Verdict& verdict);

}  // namespace raftbus::sim
