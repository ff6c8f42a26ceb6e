// SPDX-License-Identifier: MPL-2.0
#include "base/program/display.hpp"

#include <fmt/format.h>
#include <utf8proc.h>

#include <algorithm>
#include <charconv>

namespace raftbus::inline program {
namespace {

// One UTF-8 character, or one byte that does not begin a well-formed character.
struct Character {
    std::string_view bytes;
    char32_t code = 0;
    bool valid = false;
};

// `bytes` must not be empty.
Character first_character(std::string_view bytes) {
    const auto* first = reinterpret_cast<const utf8proc_uint8_t*>(bytes.data());
    utf8proc_int32_t code = 0;
    const utf8proc_ssize_t length = utf8proc_iterate(first, std::ssize(bytes), &code);
    if (length < 0) return {bytes.substr(0, 1), *first, false};
    return {bytes.substr(0, static_cast<std::size_t>(length)), static_cast<char32_t>(code), true};
}

Character take_character(std::string_view& bytes) {
    const Character c = first_character(bytes);
    bytes.remove_prefix(c.bytes.size());
    return c;
}

bool is_control(char32_t code) {
    return code < 0x20 || (code >= 0x7F && code < 0xA0);
}

// The characters beyond ASCII that command a terminal, or change how it lays out a line.
bool controls_layout(char32_t code) {
    return (code >= 0x80 && code < 0xA0) || code == 0x061C || code == 0x200E || code == 0x200F ||
           (code >= 0x2028 && code <= 0x202E) || (code >= 0x2066 && code <= 0x2069);
}

std::size_t columns_of(const Character& c) {
    if (!c.valid || c.code < 0x80) return 1;
    // Terminals follow wcwidth rather than utf8proc: a Hangul vowel or final consonant joins its
    // syllable, and a spacing mark takes a column.
    if ((c.code >= 0x1160 && c.code <= 0x11FF) || (c.code >= 0xD7B0 && c.code <= 0xD7FF)) return 0;
    const auto code = static_cast<utf8proc_int32_t>(c.code);
    const auto columns = static_cast<std::size_t>(utf8proc_charwidth(code));
    return columns == 0 && utf8proc_category(code) == UTF8PROC_CATEGORY_MC ? 1 : columns;
}

}  // namespace

bool is_utf8(std::string_view bytes) {
    while (!bytes.empty())
        if (!take_character(bytes).valid) return false;
    return true;
}

std::string escaped(std::string_view bytes) {
    std::string text;
    text.reserve(bytes.size());
    while (!bytes.empty()) {
        const Character c = take_character(bytes);
        if (c.valid && !is_control(c.code))
            text += c.code == '\\' ? "\\\\" : c.bytes;
        else
            for (const unsigned char byte : c.bytes) text += fmt::format("\\x{:02x}", byte);
    }
    return text;
}

std::string with_unicode_escapes(std::string_view bytes) {
    std::string text;
    text.reserve(bytes.size());
    while (!bytes.empty()) {
        const Character c = take_character(bytes);
        if (!c.valid)
            text += fmt::format("\\x{:02x}", static_cast<std::uint32_t>(c.code));
        else if (controls_layout(c.code))
            text += fmt::format("\\u{:04x}", static_cast<std::uint32_t>(c.code));
        else
            text += c.bytes;
    }
    return text;
}

std::string with_control_escapes(std::string_view bytes, std::string_view kept) {
    std::string text;
    for (const char c : with_unicode_escapes(bytes)) {
        const auto byte = static_cast<unsigned char>(c);
        if (byte < 0x80 && is_control(byte) && !kept.contains(c))
            text += fmt::format("\\x{:02x}", byte);
        else
            text += c;
    }
    return text;
}

std::string with_readable_utf8(std::string_view text) {
    std::string readable;
    while (!text.empty()) {
        std::string bytes;
        for (unsigned char byte = 0; text.size() >= 4 && text.starts_with("\\x");
             text.remove_prefix(4)) {
            const char* const end = text.data() + 4;
            if (std::from_chars(end - 2, end, byte, 16).ptr != end || byte < 0x80) break;
            bytes += static_cast<char>(byte);
        }
        readable += with_unicode_escapes(escaped(bytes));
        readable += text.substr(0, 1);
        text.remove_prefix(std::min<std::size_t>(text.size(), 1));
    }
    return readable;
}

std::string in_quotes(std::string_view bytes) {
    return '"' + escaped(bytes) + '"';
}

std::size_t width(std::string_view utf8) {
    std::size_t columns = 0;
    while (!utf8.empty()) columns += columns_of(take_character(utf8));
    return columns;
}

std::size_t height(std::string_view utf8, std::size_t columns) {
    std::size_t rows = 0;
    while (!utf8.empty()) {
        const std::string_view line = utf8.substr(0, utf8.find('\n'));
        rows += std::max<std::size_t>((width(line) + columns - 1) / columns, 1);
        utf8.remove_prefix(std::min(line.size() + 1, utf8.size()));
    }
    return rows;
}

std::string padded(std::string_view utf8, std::size_t columns) {
    const std::size_t taken = width(utf8);
    std::string text(utf8);
    if (taken < columns) text.append(columns - taken, ' ');
    return text;
}

std::string shortened(std::string_view utf8, std::size_t columns) {
    if (width(utf8) <= columns) return std::string(utf8);
    std::string text;
    std::size_t taken = 0;
    while (!utf8.empty()) {
        const Character c = take_character(utf8);
        taken += columns_of(c);
        if (taken + 1 > columns) break;
        text += c.bytes;
    }
    return text + "…";
}

std::vector<std::string> wrapped_lines(std::string_view utf8, std::size_t columns,
                                       std::size_t indent) {
    std::vector<std::string> lines;
    std::string margin;
    while (!utf8.empty() && margin.size() + width(utf8) > columns) {
        std::string_view rest = utf8;
        std::size_t taken = margin.size() + columns_of(take_character(rest));
        while (!rest.empty() && taken + columns_of(first_character(rest)) <= columns)
            taken += columns_of(take_character(rest));
        std::size_t end = utf8.size() - rest.size();
        const std::size_t word_end = utf8.find_last_not_of(' ', utf8.rfind(' ', end));
        if (word_end < end) end = word_end + 1;
        lines.push_back(margin + std::string(utf8.substr(0, end)));
        utf8.remove_prefix(std::min(utf8.find_first_not_of(' ', end), utf8.size()));
        margin.assign(std::min(indent, columns / 2), ' ');
    }
    if (!utf8.empty() || lines.empty()) lines.push_back(margin + std::string(utf8));
    return lines;
}

std::string milliseconds_text(std::chrono::microseconds duration) {
    return fmt::format("{:.2f}", static_cast<double>(duration.count()) / 1000);
}

}  // namespace raftbus::inline program
