// SPDX-License-Identifier: MPL-2.0
// build_info: where this program comes from. CMake generates the definitions (build_info.cmake).
#pragma once

#include <string_view>

namespace raftbus::cli {

// Returns the commit of the sources, or an empty text if they are not a git checkout.
std::string_view source_commit();
// Returns CMake's build type, such as Release or Quick.
std::string_view build_type();

}  // namespace raftbus::cli
