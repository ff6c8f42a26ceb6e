// SPDX-License-Identifier: MPL-2.0
// ids: random ids, and the id of this program.
#pragma once

#include <cstdint>
#include <string>

namespace raftbus::inline program {

// A random id for a data directory, never 0.
std::uint64_t draw_id();

// "0.1.0 3fa2c4d1e0b79a55": the release, and the beginning of the linker's build id.
const std::string& build_id();

}  // namespace raftbus::inline program
