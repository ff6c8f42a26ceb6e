// SPDX-License-Identifier: MPL-2.0
// line_editor: a line from a terminal, with editing, history and completion.
//
// Owns: libedit, and the history file. Must not know: what lines mean.
#pragma once

#include <cwchar>
#include <functional>
#include <optional>
#include <string>
#include <vector>

struct editline;
struct history;

namespace raftbus::cli {

class LineEditor {
public:
    // Sets `start`, and returns candidates that each replace the text from `start` to the cursor.
    using Completer =
        std::function<std::vector<std::string>(const std::string& before, std::size_t& start)>;

    // The history is kept in the file, whose directories are created; empty: no file.
    LineEditor(std::string history_file, Completer completer);
    LineEditor(LineEditor&&) = delete;
    ~LineEditor();

    // nullopt at the end of input. Ctrl-C gives an empty line.
    std::optional<std::string> read(const std::string& prompt);

private:
    void remember(const std::string& line);
    // libedit calls these functions.
    static char* prompt_of(editline* editor);
    static unsigned char complete(editline* editor, wint_t);

    const std::string history_file_;
    const Completer completer_;
    editline* const editor_;
    struct history* const history_;
    std::string prompt_;
};

}  // namespace raftbus::cli
