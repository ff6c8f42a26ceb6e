// SPDX-License-Identifier: MPL-2.0
// input: reads a file descriptor so that a signal can end the wait for a terminal or a pipe.
//
// The buffers of the standard library repeat an interrupted read, so they never notice Ctrl-C.
// Must not know: what the bytes mean.
#pragma once

#include <array>
#include <optional>
#include <streambuf>
#include <string>

namespace raftbus::inline program {

// Throws Failure after a signal, and if a read fails. A stream passes that exception on only if
// its exceptions() include badbit.
class InputBuffer : public std::streambuf {
public:
    // Does not close `fd`. A failed read is reported as `failure` with the reason, and `next`.
    InputBuffer(int fd, std::string failure, std::string next = {});

    // Prints `prompt` on stderr before the next read, if the descriptor is a terminal.
    void set_prompt(std::string prompt) { prompt_ = std::move(prompt); }

protected:
    int_type underflow() override;

private:
    const int fd_;
    const bool is_terminal_;  // isatty() no longer recognizes a terminal that has been closed.
    const std::string failure_, next_;
    std::string prompt_;  // empty once it was printed
    std::array<char, 64 << 10> bytes_;
};

// Reads a script from standard input. While the object exists, every other InputBuffer refuses to
// read standard input, because it would consume the script's remaining lines. Objects that exist
// at the same time continue the same script.
class ScriptInput {
public:
    ScriptInput();
    ~ScriptInput();
    ScriptInput(const ScriptInput&) = delete;
    ScriptInput& operator=(const ScriptInput&) = delete;

    // Returns the next line without its LF or CRLF, or nullopt at the end. Throws Failure after a
    // signal, and if a read fails.
    std::optional<std::string> next_line();

private:
    InputBuffer& buffer_;
};

// Makes std::cin read through an InputBuffer, with a prompt that names `command`. Call it before
// each command.
void prepare_standard_input(std::string_view command);

}  // namespace raftbus::inline program
