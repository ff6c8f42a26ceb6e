// SPDX-License-Identifier: MPL-2.0
#include "toolkit/terminal/input.hpp"

#include <poll.h>
#include <unistd.h>

#include <cerrno>
#include <iostream>
#include <utility>

#include "toolkit/failure.hpp"
#include "toolkit/files.hpp"
#include "toolkit/interrupt.hpp"

namespace raftbus::cli {

InputBuffer::InputBuffer(int fd, std::string failure, std::string next)
    : fd_(fd), failure_(std::move(failure)), next_(std::move(next)) {}

InputBuffer::int_type InputBuffer::underflow() {
    constexpr int kPollMs = 100;  // a signal just before the wait is noticed only after the wait
    constexpr const char* kInterrupted = "interrupted while reading the input";
    if (const std::string prompt = std::exchange(prompt_, {}); !prompt.empty() && isatty(fd_) != 0)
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
        if (count == 0) return traits_type::eof();
        setg(bytes_.data(), bytes_.data(), bytes_.data() + count);
        return traits_type::to_int_type(bytes_.front());
    }
}

void prepare_standard_input(std::string_view command) {
    static InputBuffer buffer(STDIN_FILENO, "cannot read stdin");
    buffer.set_prompt(std::string(command) +
                      ": reading from the terminal; press Ctrl-D on an empty line to finish, or "
                      "Ctrl-C to cancel");
    std::cin.rdbuf(&buffer);  // also clears the end of file that an earlier command has seen
    std::cin.exceptions(std::ios::badbit);
}

}  // namespace raftbus::cli
