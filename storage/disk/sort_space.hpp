// SPDX-License-Identifier: MPL-2.0
// sort_space: the place for the temporary file of a sort (run_sorter.hpp).
#pragma once

#include <cstdint>
#include <functional>
#include <string>

namespace raftbus {

struct SortSpace {
    std::string directory;
    // Returns true if the file may grow by that many bytes.
    std::function<bool(std::uint64_t bytes)> has_room;
};

}  // namespace raftbus
