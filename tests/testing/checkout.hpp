// SPDX-License-Identifier: MPL-2.0
// checkout: finds the files of the source tree that tests read.
//
// The tree is found at run time. A path in the compiler's arguments would keep ccache from sharing
// the test programs between checkouts.
#pragma once

#include <filesystem>
#include <stdexcept>

namespace raftbus::testing {

// Returns the absolute path of a file in the checkout that contains the test program. If the
// program was built elsewhere, the checkout must contain the working directory.
inline std::filesystem::path in_checkout(const std::filesystem::path& relative) {
    namespace fs = std::filesystem;
    for (fs::path folder : {fs::read_symlink("/proc/self/exe"), fs::current_path()})
        for (; folder.has_relative_path(); folder = folder.parent_path())
            if (fs::exists(folder / "tests/testing/checkout.hpp")) return folder / relative;
    throw std::runtime_error("cannot find the source tree; run this test in a checkout");
}

}  // namespace raftbus::testing
