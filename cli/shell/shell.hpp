// SPDX-License-Identifier: MPL-2.0
// shell: runs lines, each a raftbus command without the word raftbus.
//
// Owns: the loop, the prompt, the exit code. Must not know: what the commands do.
#pragma once

#include <string>

#include "base/program/terminal/input.hpp"
#include "cli/shell/line_input.hpp"
#include "cli/verb.hpp"

namespace raftbus::cli {

// The script must outlive the result.
LineSource lines_of(ScriptInput& script);

class Shell {
public:
    // With `interactive` there are prompts; otherwise errors name the line. `commands` and
    // `answers` read the same input, but only `commands` may complete a word.
    Shell(Session& session, LineSource commands, LineSource answers, bool interactive);

    // Runs until the lines end, or one of them is `exit`.
    void run();
    // Returns the first failure if lines come from a pipe, and always done on a terminal.
    Exit exit_code() const { return interactive_ ? Exit::done : first_failure_; }

    // Reads the answer to a prompt of the menu.
    LineInput ask(const std::string& prompt);
    bool interactive() const { return interactive_; }
    void run_command(const std::vector<std::string>& words);
    // Reports the current line as failed.
    void refuse_line(std::string_view reason);
    const Output& output() const { return session_.output; }
    // Returns a line with the name and the version of the program's machine, if it has one.
    std::string machine_line() const;

private:
    LineInput counted(LineInput input);
    // Returns false if the shell is to end.
    bool take(const std::string& line);
    std::string prompt();

    Session& session_;
    LineSource commands_;
    LineSource answers_;
    bool interactive_;
    std::size_t line_number_ = 0;
    Exit first_failure_ = Exit::done;
};

}  // namespace raftbus::cli
