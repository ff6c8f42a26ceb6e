// SPDX-License-Identifier: MPL-2.0
// whole_file: writes a private file that appears only when it is complete and durable.
//
// Invariant: until finish(), the bytes are in a part that only this object uses, PATH.XXXXXX.part,
// and an earlier file at PATH is unchanged. A pipe or a device is written directly instead.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "base/os/posix_calls.hpp"

namespace raftbus::inline program {

// All functions throw Failure{refused}.
class WholeFile {
public:
    // Without `replaces`, finish() fails if a file has appeared at the path. Removes the parts that
    // killed processes have left.
    WholeFile(std::string path, bool replaces);
    WholeFile(WholeFile&&) = delete;
    // Removes an unfinished part.
    ~WholeFile();

    void add(std::string_view bytes);
    void finish();

private:
    const std::string path_;
    const bool replaces_;
    std::string part_;  // It is empty for a stream.
    posix::Fd file_;    // It is open until the file is finished.
    std::uint64_t size_ = 0;
};

// Returns true for "-", a pipe, a device, and the name of an open file descriptor. Those cannot be
// replaced, and hold nothing that could be lost.
bool is_stream(const std::string& path);

// Throws Failure{refused} for a directory, and if a file exists and the command has no --force.
void refuse_replacing(const std::string& path, bool forced);

}  // namespace raftbus::inline program
