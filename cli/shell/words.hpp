// SPDX-License-Identifier: MPL-2.0
// words: a line of the shell as words, with quotes and escapes.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "base/program/output.hpp"
#include "base/result.hpp"

namespace raftbus::cli {

// Blanks separate words. "…" has the escapes \n \r \t \a \b \" \\ \xNN, and '…' has only \'.
// Outside of quotes only \xNN and \\ are escapes, because values are printed with them. A backslash
// that starts no escape is kept. The error says which quote is not closed.
Result<std::vector<std::string>> split_words(std::string_view line);

// Splits a line into at most `count` words, of which the last takes the rest of the line with its
// inner blanks. If that last word begins with a quote, nothing may follow the closing quote.
Result<std::vector<std::string>> split_words(std::string_view line, std::size_t count);

// Warns if `exit` or `quit` has further words.
void warn_of_ignored_words(const program::Output& output, const std::vector<std::string>& words);

// Quotes the word so that split_words returns it unchanged.
std::string quoted_word(std::string_view word);

// Where the last word of the line, which is being typed, begins.
std::size_t last_word_start(std::string_view line);

}  // namespace raftbus::cli
