// SPDX-License-Identifier: MPL-2.0
// machine_name: checks the name and the version that a program gives to its machine.
#pragma once

#include <string_view>

namespace raftbus::embedded {

inline constexpr std::string_view kMachineRule =
    "a name of 1 to 32 lower-case letters, digits or hyphens, a version from 1, and a machine";

inline bool is_valid_machine(std::string_view name, unsigned version) {
    constexpr std::size_t kBytesMax = 32;
    return version > 0 && !name.empty() && name.size() <= kBytesMax &&
           name.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789-") ==
               std::string_view::npos;
}

}  // namespace raftbus::embedded
