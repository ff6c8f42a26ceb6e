// SPDX-License-Identifier: MPL-2.0
// draws: random durations and chances, as all parts of the simulator draw them.
#pragma once

#include "base/random.hpp"
#include "base/types.hpp"

namespace raftbus::sim {

// Draws uniformly from [0, max].
inline Duration up_to(Random& random, Duration max) {
    return Duration(random.below(max.count() + 1));
}

// Draws uniformly from [min, max].
inline Duration between(Random& random, Duration min, Duration max) {
    return min + up_to(random, max - min);
}

// A chance of zero consumes no random number.
inline bool chance(Random& random, std::uint32_t per_million) {
    return per_million != 0 && random.below(1'000'000) < per_million;
}

}  // namespace raftbus::sim
