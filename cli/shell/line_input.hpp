// SPDX-License-Identifier: MPL-2.0
// line_input: the result of asking a terminal or a script for one line.
#pragma once

#include <functional>
#include <string>
#include <variant>

namespace raftbus::cli {

// The user has pressed Ctrl-C. The text that was typed so far is discarded.
struct InterruptedInput {};
// The script has ended, the terminal has closed, or the user has pressed Ctrl-D.
struct EndOfInput {};

// The string is a completed line without its line break. An empty line is a line too.
using LineInput = std::variant<std::string, InterruptedInput, EndOfInput>;

// Returns the next line. Only a terminal shows the prompt.
using LineSource = std::function<LineInput(const std::string& prompt)>;

}  // namespace raftbus::cli
