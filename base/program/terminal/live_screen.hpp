// SPDX-License-Identifier: MPL-2.0
// live_screen: lends the process's terminal to a command that runs until the user presses a key.
//
// Owns: the terminal's modes, and the handlers of the signals that stop or kill the process without
// unwinding. Must not know: what is drawn, or what a key means.
#pragma once

#include <signal.h>

#include <chrono>
#include <functional>
#include <optional>
#include <ostream>
#include <string>
#include <utility>
#include <vector>

#include "base/program/terminal/window_size.hpp"

namespace raftbus::inline program {

// Reads single keys without echo, and can draw frames on the terminal's alternate screen.
//
// Invariants: at most one object exists. The terminal is changed only while that object exists and
// the process runs in the foreground. Keys that were typed meanwhile reach no later reader.
class LiveScreen {
public:
    using Layout = std::function<std::vector<std::string>(WindowSize)>;

    // `out` writes to stdout, which is a terminal. Without `full_screen`, only keys are read.
    LiveScreen(std::ostream& out, bool full_screen);
    ~LiveScreen();
    LiveScreen(const LiveScreen&) = delete;
    LiveScreen& operator=(const LiveScreen&) = delete;

    bool is_full_screen() const { return full_screen_; }
    // Replaces the frame with the lines of `layout`, which must fit the size that it is given.
    // Draws nothing in the background.
    void draw(const Layout& layout);
    // True if the frame is missing or outdated, because the process was stopped or the window
    // resized.
    bool needs_drawing() const;
    // Returns the bytes that were typed. Waits at most `patience` for the first one.
    std::string read_keys(std::chrono::milliseconds patience);

private:
    void take_terminal();

    std::ostream& out_;
    const bool full_screen_;
    std::optional<WindowSize> drawn_;  // The size of the frame on the screen, if there is a frame.
    std::vector<std::pair<int, struct sigaction>> replaced_handlers_;
};

}  // namespace raftbus::inline program
