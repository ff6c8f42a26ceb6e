// SPDX-License-Identifier: MPL-2.0
// window_size: the current size of a terminal.
#pragma once

#include <sys/ioctl.h>

#include <cstddef>

namespace raftbus::inline program {

// Both numbers are at least 1.
struct WindowSize {
    std::size_t columns = 80;
    std::size_t rows = 24;

    bool operator==(const WindowSize&) const = default;
};

// Returns 80x24 if the size is unknown: serial lines and some containers report 0.
inline WindowSize window_size(int fd) {
    WindowSize size;
    winsize reported{};
    if (::ioctl(fd, TIOCGWINSZ, &reported) != 0) return size;
    if (reported.ws_col > 0) size.columns = reported.ws_col;
    if (reported.ws_row > 0) size.rows = reported.ws_row;
    return size;
}

}  // namespace raftbus::inline program
