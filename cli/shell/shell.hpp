// SPDX-License-Identifier: MPL-2.0
// shell: runs lines, each a raftbus command without the word raftbus.
//
// Owns: the loop, the prompt, the exit code. Must not know: what the commands do.
#pragma once

#include <functional>
#include <optional>
#include <string>

#include "cli/verb.hpp"

namespace raftbus::cli {

// Where lines come from: the line editor, or a pipe. nullopt at the end.
using LineSource = std::function<std::optional<std::string>(const std::string& prompt)>;

class Shell {
public:
    // With `interactive` there are prompts; otherwise errors name the line.
    Shell(Session& session, LineSource lines, bool interactive);

    // Runs until the lines end, or one of them is `exit`.
    void run();
    // Returns the first failure if lines come from a pipe, and always done on a terminal.
    Exit exit_code() const { return interactive_ ? Exit::done : first_failure_; }

    // Shows the prompt on a terminal, and counts the line. The result has no CR at its end.
    std::optional<std::string> next_line(const std::string& prompt);
    void run_command(const std::vector<std::string>& words);
    // Reports the current line as failed.
    void refuse_line(std::string_view reason);
    void warn_of_ignored_words(const std::vector<std::string>& words) const;
    const Output& output() const { return session_.output; }

private:
    // Returns false if the shell is to end.
    bool take(const std::string& line);
    std::string prompt();

    Session& session_;
    LineSource lines_;
    bool interactive_;
    std::size_t line_number_ = 0;
    Exit first_failure_ = Exit::done;
};

}  // namespace raftbus::cli
