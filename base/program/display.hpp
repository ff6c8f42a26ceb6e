// SPDX-License-Identifier: MPL-2.0
// display: shows arbitrary bytes to people.
//
// Owns: UTF-8 validity, escaping, width in columns. Must not know: what the bytes mean.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace raftbus::inline program {

// True if the bytes are UTF-8 without overlong forms and surrogates (RFC 3629).
bool is_utf8(std::string_view bytes);

// Printable UTF-8 stays; control characters, and bytes that are not UTF-8, become \xNN, and a
// backslash becomes two, so that the text can be converted back.
std::string escaped(std::string_view bytes);

// For a terminal: C1 controls, line separators and bidirectional controls become \uNNNN, which
// keeps JSON valid. Bytes that are not UTF-8 become \xNN. ASCII is unchanged.
std::string with_unicode_escapes(std::string_view bytes);

// Like with_unicode_escapes(), and ASCII controls other than those in `kept` become \xNN.
std::string with_control_escapes(std::string_view bytes, std::string_view kept = {});

// Takes a text in which a node has written bytes as \xNN, and restores the printable UTF-8 in it.
std::string with_readable_utf8(std::string_view text);

// The escaped bytes between double quotes: for messages.
std::string in_quotes(std::string_view bytes);

// Columns that the text takes on a terminal.
std::size_t width(std::string_view utf8);

// Rows that the lines take on a terminal of that width, which must not be 0.
std::size_t height(std::string_view utf8, std::size_t columns);

// The text, filled with spaces on the right to `columns`; longer text is left alone.
std::string padded(std::string_view utf8, std::size_t columns);

// The text cut to `columns`, with "…" in the last one if something was cut.
std::string shortened(std::string_view utf8, std::size_t columns);

// Breaks one line between words into lines of at most `columns`, and cuts a word that is longer.
// Each further line begins with `indent` blanks. A text that fits is returned unchanged.
std::vector<std::string> wrapped_lines(std::string_view utf8, std::size_t columns,
                                       std::size_t indent = 0);

// "0.04" milliseconds.
std::string milliseconds_text(std::chrono::microseconds duration);

}  // namespace raftbus::inline program
