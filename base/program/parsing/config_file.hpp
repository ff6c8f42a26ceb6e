// SPDX-License-Identifier: MPL-2.0
// config_file: the syntax of a configuration file: names, values, quotes, comments and sections.
//
// Must not know: which options exist, and what their values mean.
#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace raftbus::inline program {

// One `name = value` line.
struct ConfigLine {
    std::size_t number = 0;  // The first line of the file is 1.
    std::string name;        // in the form of an option's name: "lease-duration"
    std::string value;       // without quotes and comment
    // The text before the first '#', including any quotes and ';'. See Setting::verbatim.
    std::string verbatim;
    bool hash_touches_value = false;  // The comment may be a part of the value: "disk#1".
    bool in_section = false;          // A section header precedes this line.
};

// Parses decoded text. `path` is for messages. Throws Failure{refused} with the line number.
std::vector<ConfigLine> parse_config_lines(std::string_view text, const std::string& path);

// Removes the surrounding blanks, and one pair of quotes that encloses the whole value.
std::string_view without_quotes(std::string_view value);

// Adds quotes if parse_config_lines() would otherwise not return the value unchanged.
std::string as_config_value(std::string_view value);

// Shortens a user's text to a length that suits an error message, and escapes it.
std::string excerpt_of(std::string_view text);

}  // namespace raftbus::inline program
