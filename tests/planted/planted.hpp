// SPDX-License-Identifier: MPL-2.0
// planted: the switch that the mutated copies of sources look at (plant.cmake).
#pragma once

#include <string_view>

namespace raftbus::planted {

inline std::string_view mutant;  // the name of the bug that is planted; empty: none

}  // namespace raftbus::planted
