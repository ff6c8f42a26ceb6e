// SPDX-License-Identifier: MPL-2.0
#include "base/program/input/input.hpp"

#include <fcntl.h>
#include <fmt/format.h>

#include <iostream>
#include <memory>
#include <utility>

#include "base/os/posix_calls.hpp"
#include "base/os/text_file.hpp"
#include "base/program/failure.hpp"
#include "base/program/files.hpp"
#include "base/program/terminal/input.hpp"

namespace raftbus::inline program {
namespace {

posix::Fd open_input_file(const std::string& path) {
    // Without O_NONBLOCK, opening a named pipe would wait for a writer.
    posix::Fd fd(::open(path.c_str(), O_RDONLY | O_NONBLOCK | O_CLOEXEC));
    if (!fd) throw Failure(Exit::refused, with_reason("cannot read " + path));
    return fd;
}

struct OpenInputFile {
    explicit OpenInputFile(const std::string& path)
        : fd(open_input_file(path)), buffer(fd.get(), "cannot read " + path) {}
    posix::Fd fd;
    InputBuffer buffer;
};

// Does not read again after the end, because a terminal would wait for more.
Input::Source pieces_of(std::streambuf& buffer) {
    return [&buffer, ended = false]() mutable {
        constexpr std::streamsize kBytes = 64 << 10;
        std::string piece(ended ? 0 : kBytes, '\0');
        const std::streamsize count = buffer.sgetn(piece.data(), std::ssize(piece));
        ended = count < kBytes;
        piece.resize(static_cast<std::size_t>(count));
        return piece;
    };
}

std::string next_utf8_piece(Input& encoded, const char* encoding) {
    constexpr std::size_t kCharacterBytesMax = 4;
    const std::string_view bytes = encoded.peek(kCharacterBytesMax);
    std::string_view rest = bytes;
    Result<std::string> text = take_as_utf8(rest, encoding, bytes.size() < kCharacterBytesMax);
    if (!text)
        throw Failure(Exit::refused,
                      fmt::format("cannot read {}: {}", encoded.name(), text.error().message),
                      "nothing was written; save the file as UTF-8");
    encoded.skip(bytes.size() - rest.size());
    return std::move(*text);
}

}  // namespace

Input Input::of_file(const std::string& path) {
    if (path == "-") return {"stdin", pieces_of(*std::cin.rdbuf())};
    auto file = std::make_unique<OpenInputFile>(path);
    Source next = pieces_of(file->buffer);
    return {path, [file = std::move(file), next = std::move(next)]() mutable { return next(); }};
}

Input Input::of_string(std::string bytes) {
    Input input("the text", {});
    input.buffer_ = std::move(bytes);
    return input;
}

Input Input::as_utf8(Input encoded) {
    const char* const encoding = marked_encoding(encoded.peek(4));
    if (!encoding) return encoded;
    std::string name = encoded.name();
    return {std::move(name), [encoded = std::move(encoded), encoding]() mutable {
                return next_utf8_piece(encoded, encoding);
            }};
}

std::string Input::take(std::size_t count) {
    std::string bytes;
    while (bytes.size() < count && !peek().empty()) {
        const std::string_view piece = peek().substr(0, count - bytes.size());
        bytes += piece;
        skip(piece.size());
    }
    return bytes;
}

// Reads twice as much as is needed, so that a long lookahead is not moved after every skip().
void Input::fill(std::size_t count) {
    buffer_.erase(0, std::exchange(consumed_, 0));
    while (source_ && buffer_.size() < 2 * count) {
        std::string piece = source_();
        if (piece.empty()) source_ = nullptr;
        if (buffer_.empty())
            buffer_ = std::move(piece);
        else
            buffer_ += piece;
    }
}

}  // namespace raftbus::inline program
