// SPDX-License-Identifier: MPL-2.0
// whole_file: writes a private file that appears only when it is complete and durable.
//
// Invariant: until finish(), the bytes are in PATH.part, and an earlier file at PATH is unchanged.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "base/os/posix_calls.hpp"

namespace raftbus::inline program {

// All functions throw Failure{refused}.
class WholeFile {
public:
    explicit WholeFile(std::string path);
    WholeFile(WholeFile&&) = delete;
    // Removes an unfinished part.
    ~WholeFile();

    void add(std::string_view bytes);
    void finish();

private:
    const std::string path_;
    const std::string part_;
    posix::Fd file_;  // It is open until the file is finished.
    std::uint64_t size_ = 0;
};

// Throws Failure{refused} if the file exists, and the command has no --force.
void refuse_replacing(const std::string& path, bool forced);

}  // namespace raftbus::inline program
