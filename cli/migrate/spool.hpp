// SPDX-License-Identifier: MPL-2.0
// spool: a private temporary file that is first written, and then read from its start.
//
// Invariant: the file has no name, so it disappears with the process.
#pragma once

#include <cstddef>
#include <cstdio>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/program/options.hpp"

namespace raftbus::cli::moving {

// Returns the directory of --tmp, or its default.
std::string spool_directory(const Options& options);

// All functions throw Failure{refused}, whose next step is --tmp.
class Spool {
public:
    explicit Spool(std::string directory);

    void add(std::string_view bytes);
    // Ends the writing. The next read begins at the start.
    void rewind();
    // Fills `into`, except at the end of the file. Returns the number of bytes read.
    std::size_t read(std::span<char> into);
    // Returns a path under which this process can open the file.
    std::string path() const;

private:
    struct Close {
        void operator()(std::FILE* file) const { std::fclose(file); }
    };
    [[noreturn]] void fail(std::string_view action) const;

    static constexpr std::size_t kBufferBytes = 128 << 10;

    const std::string directory_;
    std::vector<char> buffer_ = std::vector<char>(kBufferBytes);  // It outlives `file_`.
    std::unique_ptr<std::FILE, Close> file_;
};

}  // namespace raftbus::cli::moving
