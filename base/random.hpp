// SPDX-License-Identifier: MPL-2.0
// random: a seeded generator (xoshiro256**) with its own bounded draw, so that a seed means the
// same numbers with every standard library. Used in bus/ and sim/ only; actors ask their Context.
#pragma once

#include <array>
#include <bit>
#include <cstdint>

#include "base/check.hpp"

namespace raftbus {

// Mixes a counter into a well-distributed number; also turns one seed into many.
constexpr std::uint64_t splitmix(std::uint64_t x) {
    x += 0x9e3779b97f4a7c15;
    x = (x ^ (x >> 30)) * 0xbf58476d1ce4e5b9;
    x = (x ^ (x >> 27)) * 0x94d049bb133111eb;
    return x ^ (x >> 31);
}

class Random {
public:
    explicit Random(std::uint64_t seed) {
        for (std::uint64_t& word : state_) word = seed = splitmix(seed);
    }

    std::uint64_t next() {
        const std::uint64_t result = std::rotl(state_[1] * 5, 7) * 9;
        const std::uint64_t shifted = state_[1] << 17;
        state_[2] ^= state_[0];
        state_[3] ^= state_[1];
        state_[1] ^= state_[2];
        state_[0] ^= state_[3];
        state_[2] ^= shifted;
        state_[3] = std::rotl(state_[3], 45);
        return result;
    }

    // Uniform in [0, bound), bound >= 1, without a modulo's bias (Lemire 2019).
    std::uint64_t below(std::uint64_t bound) {
        CHECK(bound >= 1);
        __extension__ using Wide = unsigned __int128;
        Wide product = Wide(next()) * bound;
        if (std::uint64_t(product) < bound) {
            const std::uint64_t unfair = -bound % bound;
            while (std::uint64_t(product) < unfair) product = Wide(next()) * bound;
        }
        return std::uint64_t(product >> 64);
    }

private:
    std::array<std::uint64_t, 4> state_{};
};

}  // namespace raftbus
