// SPDX-License-Identifier: MPL-2.0
// screen: lines on a terminal that are redrawn in place.
//
// Owns: the lines that are on the terminal now. Must not know: what the lines say.
#pragma once

#include <unistd.h>

#include <ostream>
#include <string>
#include <vector>

#include "base/program/terminal/window_size.hpp"

namespace raftbus::cli {

class SimScreen {
public:
    // `out` writes to the terminal `fd`.
    explicit SimScreen(std::ostream& out, int fd = STDOUT_FILENO) : out_(out), fd_(fd) {}

    WindowSize size() const { return window_size(fd_); }
    // Replaces what was drawn before. Lines that are too long are cut by the terminal, and the last
    // lines are left out if the terminal is too low.
    void draw(const std::vector<std::string>& lines);
    // Erases what was drawn, so that something else can be printed there.
    void clear();

private:
    std::ostream& out_;
    const int fd_;
    std::size_t drawn_ = 0;  // lines
};

}  // namespace raftbus::cli
