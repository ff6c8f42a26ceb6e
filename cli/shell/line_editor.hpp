// SPDX-License-Identifier: MPL-2.0
// line_editor: reads a line from a terminal, with editing, history and completion.
//
// Owns: libedit, and the history file. Must not know: what lines mean.
//
// A line is returned only after the user has pressed Enter. It holds the typed bytes in any locale.
#pragma once

#include <cstdio>
#include <cwchar>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "cli/shell/line_input.hpp"

struct editline;
struct history;

namespace raftbus::cli {

class LineEditor {
public:
    // Sets `start`, and returns candidates that each replace the text from `start` to the cursor.
    // Returns nullopt if a Tab at the cursor is text.
    using Completer = std::function<std::optional<std::vector<std::string>>(
        const std::string& before, std::size_t& start)>;

    // The history is kept in the file, whose directories are created; empty: no file.
    explicit LineEditor(std::string history_file);
    LineEditor(LineEditor&&) = delete;
    ~LineEditor();

    // Without a completer, Tab is text. Throws Failure after any signal other than SIGINT.
    LineInput read(const std::string& prompt, Completer completer = {});

private:
    void remember(const std::string& line);
    // Returns nullopt after a signal, and at the end of the input.
    std::optional<char> next_byte();
    void enter_editing_mode();
    void keep_editing_mode();
    void suspend();
    // libedit calls these functions.
    static int next_character(editline* editor, wchar_t* character);
    static char* prompt_of(editline* editor);
    static unsigned char complete(editline* editor, wint_t key);

    const std::string history_file_;
    std::FILE* const screen_;  // It is stdout, or stderr if stdout is redirected.
    editline* editor_ = nullptr;
    struct history* const history_;
    bool edits_ = false;     // False if libedit leaves the editing to the terminal's driver.
    std::string undecoded_;  // These bytes were read, but libedit has not got them yet.
    // These members are valid during read().
    std::string prompt_;
    Completer completer_;
    std::optional<char> suspend_key_;  // It is nullopt if the terminal has no such key.
};

}  // namespace raftbus::cli
