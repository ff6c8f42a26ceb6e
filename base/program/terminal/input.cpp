// SPDX-License-Identifier: MPL-2.0
#include "base/program/terminal/input.hpp"

#include <poll.h>
#include <sys/stat.h>
#include <termios.h>
#include <unistd.h>

#include <cerrno>
#include <iostream>
#include <utility>

#include "base/program/failure.hpp"
#include "base/program/files.hpp"
#include "base/program/interrupt.hpp"

namespace raftbus::inline program {
namespace {

// The number of ScriptInput objects that exist.
int g_script_readers = 0;

InputBuffer& script_buffer() {
    static InputBuffer buffer(STDIN_FILENO, "cannot read stdin");
    return buffer;
}

// Returns true if a read of `fd` takes bytes from standard input, as a read of /dev/stdin does on
// a pipe. A regular file that was opened again has an offset of its own.
bool consumes_standard_input(int fd) {
    if (fd == STDIN_FILENO) return true;
    struct stat file = {};
    struct stat standard = {};
    return ::fstat(fd, &file) == 0 && ::fstat(STDIN_FILENO, &standard) == 0 &&
           !S_ISREG(file.st_mode) && file.st_dev == standard.st_dev &&
           file.st_ino == standard.st_ino;
}

// In line mode, Linux keeps 4,095 bytes of a line, and silently discards the rest. `line` is the
// result of one read.
bool may_be_truncated(int terminal, std::string_view line) {
    constexpr std::size_t kLineBytesMax = 4'095;
    if (line.ends_with('\n')) line.remove_suffix(1);
    termios modes{};
    return line.size() >= kLineBytesMax && tcgetattr(terminal, &modes) == 0 &&
           (modes.c_lflag & ICANON) != 0;
}

}  // namespace

InputBuffer::InputBuffer(int fd, std::string failure, std::string next)
    : fd_(fd),
      is_terminal_(isatty(fd) != 0),
      failure_(std::move(failure)),
      next_(std::move(next)) {}

InputBuffer::int_type InputBuffer::underflow() {
    constexpr int kPollMs = 100;  // a signal just before the wait is noticed only after the wait
    constexpr const char* kInterrupted = "interrupted while reading the input";
    if (g_script_readers > 0 && this != &script_buffer() && consumes_standard_input(fd_))
        throw Failure(Exit::refused, "cannot read from stdin, because stdin holds this script",
                      "put the data on the line, or name a file");
    if (const std::string prompt = std::exchange(prompt_, {}); !prompt.empty() && is_terminal_)
        std::cerr << prompt << std::endl;
    for (;;) {
        pollfd input{.fd = fd_, .events = POLLIN, .revents = 0};
        const bool ready = ::poll(&input, 1, kPollMs) > 0;
        // Ctrl-C also ends the writer of a pipe, which must not look like the end of the input.
        throw_if_interrupted(kInterrupted);
        if (!ready) continue;
        const ssize_t count = ::read(fd_, bytes_.data(), bytes_.size());
        if (count < 0 && (errno == EINTR || errno == EAGAIN)) continue;
        if (count < 0) throw Failure(Exit::refused, with_reason(failure_), next_);
        throw_if_interrupted(kInterrupted);
        // A closed terminal reads like Ctrl-D, but the user has not finished the input.
        if (count == 0 && is_terminal_ && isatty(fd_) == 0)
            throw Failure(Exit::refused, "the terminal was closed before the end of the input");
        if (count == 0) return traits_type::eof();
        if (is_terminal_ &&
            may_be_truncated(fd_, {bytes_.data(), static_cast<std::size_t>(count)})) {
            tcflush(fd_, TCIFLUSH);  // The remaining lines are data, and must not run as commands.
            throw Failure(Exit::refused, "the terminal cuts lines after 4,095 bytes",
                          "nothing was written; pass the input in a file or through a pipe");
        }
        setg(bytes_.data(), bytes_.data(), bytes_.data() + count);
        return traits_type::to_int_type(bytes_.front());
    }
}

ScriptInput::ScriptInput() : buffer_(script_buffer()) {
    ++g_script_readers;
}

ScriptInput::~ScriptInput() {
    --g_script_readers;
}

std::optional<std::string> ScriptInput::next_line() {
    throw_if_interrupted();
    // The largest request has 16 MiB, and an escape has four characters.
    constexpr std::size_t kScriptLineBytesMax = 64 << 20;
    constexpr int kEnd = std::char_traits<char>::eof();
    if (buffer_.sgetc() == kEnd) return std::nullopt;
    std::string line;
    for (int c = buffer_.sbumpc(); c != kEnd && c != '\n'; c = buffer_.sbumpc()) {
        if (line.size() == kScriptLineBytesMax)
            throw Failure(Exit::refused, "a line of the script is longer than 64 MiB",
                          "write one command on each line, and pass a large value with --file");
        line += static_cast<char>(c);
    }
    if (line.ends_with('\r')) line.pop_back();
    return line;
}

void prepare_standard_input(std::string_view command) {
    static InputBuffer buffer(STDIN_FILENO, "cannot read stdin");
    buffer.set_prompt(std::string(command) +
                      ": reading from the terminal\n"
                      "Press Ctrl-D on an empty line to finish, or Ctrl-C to cancel");
    std::cin.rdbuf(&buffer);  // also clears the end of file that an earlier command has seen
    std::cin.exceptions(std::ios::badbit);
}

}  // namespace raftbus::inline program
