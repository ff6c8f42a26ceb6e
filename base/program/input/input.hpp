// SPDX-License-Identifier: MPL-2.0
// input: reads a file, standard input or a string once, from its start to its end, with lookahead.
//
// Owns: the buffer, and the conversion of UTF-16 and UTF-32 to UTF-8. Members throw Failure if the
// file cannot be read, or if the command is interrupted. Must not know: what the bytes mean.
#pragma once

#include <functional>
#include <string>
#include <string_view>

namespace raftbus::inline program {

class Input {
public:
    // Returns the next piece of the input, or an empty string at the end.
    using Source = std::move_only_function<std::string()>;

    Input(std::string name, Source source) : name_(std::move(name)), source_(std::move(source)) {}
    // The path "-" means standard input.
    static Input of_file(const std::string& path);
    static Input of_string(std::string bytes);
    // Converts UTF-16 and UTF-32 that begin with a byte order mark, and leaves other bytes alone.
    static Input as_utf8(Input encoded);

    // The path, or "stdin".
    const std::string& name() const { return name_; }
    // Returns the next bytes without consuming them: at least `count`, unless the input ends first.
    // The view is valid until the next call of peek() or take().
    std::string_view peek(std::size_t count = 1) {
        if (buffer_.size() - consumed_ < count && source_) fill(count);
        return {buffer_.data() + consumed_, buffer_.size() - consumed_};
    }
    // Consumes bytes that peek() has returned.
    void skip(std::size_t count) { consumed_ += count; }
    // Consumes and returns `count` bytes, or fewer at the end of the input.
    std::string take(std::size_t count);

private:
    void fill(std::size_t count);

    std::string name_;
    Source source_;  // empty after the end of the input
    std::string buffer_;
    std::size_t consumed_ = 0;  // bytes at the start of buffer_
};

}  // namespace raftbus::inline program
