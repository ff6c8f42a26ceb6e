// SPDX-License-Identifier: MPL-2.0
#include "base/program/terminal/escaping_stream.hpp"

#include "base/program/display.hpp"

namespace raftbus::inline program {
namespace {

// The number of bytes at the end that begin a UTF-8 character without completing it.
std::size_t unfinished_character_bytes(std::string_view bytes) {
    for (std::size_t count = 1; count <= 3 && count <= bytes.size(); ++count) {
        const auto byte = static_cast<unsigned char>(bytes[bytes.size() - count]);
        if (byte < 0x80) break;
        if (byte >= 0xC0) return count < (byte >= 0xF0 ? 4U : byte >= 0xE0 ? 3U : 2U) ? count : 0;
    }
    return 0;
}

}  // namespace

std::streamsize EscapingStream::xsputn(const char* bytes, std::streamsize count) {
    unfinished_.append(bytes, static_cast<std::size_t>(count));
    const std::size_t whole = unfinished_.size() - unfinished_character_bytes(unfinished_);
    target_ << with_unicode_escapes(std::string_view(unfinished_).substr(0, whole));
    unfinished_.erase(0, whole);
    return target_ ? count : 0;
}

int EscapingStream::overflow(int byte) {
    const char one = static_cast<char>(byte);
    return byte == EOF || xsputn(&one, 1) == 1 ? 0 : EOF;
}

int EscapingStream::sync() {
    return target_.flush() ? 0 : -1;
}

}  // namespace raftbus::inline program
