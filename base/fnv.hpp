// SPDX-License-Identifier: MPL-2.0
// fnv: the 64-bit FNV-1a hash. Stored files and peers depend on its results.
#pragma once

#include <cstdint>
#include <string_view>

namespace raftbus {

constexpr std::uint64_t fnv1a(std::string_view bytes) {
    std::uint64_t hash = 0xcbf29ce484222325;
    for (const char c : bytes) hash = (hash ^ static_cast<unsigned char>(c)) * 0x100000001b3;
    return hash;
}

}  // namespace raftbus
