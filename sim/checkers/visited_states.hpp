// SPDX-License-Identifier: MPL-2.0
// visited_states: the memory of the linearizability search.
//
// Owns: which states were searched without success. Must not know: how the search works. It fills
// only when the search turns back, so an easy history never pays for it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <tuple>
#include <vector>
// Debian 12's Abseil needs <cstdint> first.
#include <absl/container/flat_hash_map.h>

#include "sim/checkers/register_model.hpp"

namespace raftbus::sim {

// Which operations are placed, a bit each. Three groups, each in words of its own: operations of
// known outcome; unknown writes that may take effect at any revision; unknown writes whose
// condition asks for one revision.
using PlacedBits = std::vector<std::uint64_t>;

// An exact set of (placed operations, the register after them). It also answers for what is worse
// than a dead state: the same known operations and the same register, but more unknown writes used
// up, or a greater bound on the revisions to come. The third group does not count: once one of it
// is placed, the revision that it asks for is gone, so the others of it cannot take effect.
class VisitedStates {
public:
    VisitedStates(std::size_t known_words, std::size_t unknown_words)
        : known_words_(known_words), unknown_words_(unknown_words) {}

    // Whether this state, or one that it is no better than, was added.
    bool covers(const PlacedBits& placed, const RegisterState& state) const;
    void add(const PlacedBits& placed, const RegisterState& state);

private:
    struct Rest {  // what a state has besides its key
        PlacedBits unknown;
        std::uint64_t revision;
    };
    // The known operations, and the register's revision, value and three flags.
    using Key = std::tuple<PlacedBits, std::uint64_t, ValueName, bool, bool, bool>;
    Key key_of(const PlacedBits& placed, const RegisterState& state) const;
    bool is_worse(const PlacedBits& placed, const RegisterState& state, const Rest& than) const;

    std::size_t known_words_;                           // of the first group
    std::size_t unknown_words_;                         // of the second
    absl::flat_hash_map<Key, std::vector<Rest>> dead_;  // never iterated
};

}  // namespace raftbus::sim
