// SPDX-License-Identifier: MPL-2.0
// progress: the progress of a long operation, on one line of stderr.
//
// Owns: the line, which is cleared with the object. Shows nothing unless stderr is a terminal.
#pragma once

#include <chrono>
#include <cstdint>
#include <string>

#include "base/program/output.hpp"

namespace raftbus::inline program {

class Progress {
public:
    // `output` outlives it.
    explicit Progress(const Output& output) : output_(output) {}
    ~Progress() { clear(); }
    Progress(const Progress&) = delete;
    Progress& operator=(const Progress&) = delete;

    // "what [####······]  40 %  400 of 1000 unit"; bytes() chooses KiB, MiB and so on.
    void bytes(std::string_view what, std::uint64_t done, std::uint64_t all) {
        count(what, done, all, {});
    }
    void count(std::string_view what, std::uint64_t done, std::uint64_t all, std::string_view unit);
    void clear();

private:
    using Clock = std::chrono::steady_clock;

    const Output& output_;
    Clock::time_point shown_at_{};
    bool shown_ = false;
};

// "12.3 MiB"
std::string bytes_text(std::uint64_t bytes);
// "[####······]"
std::string progress_bar(std::uint64_t done, std::uint64_t all, bool unicode);

}  // namespace raftbus::inline program
