// SPDX-License-Identifier: MPL-2.0
#include "base/program/parsing/config_file.hpp"

#include <absl/strings/ascii.h>
#include <fmt/format.h>

#include <algorithm>
#include <optional>

#include "base/program/display.hpp"
#include "base/program/failure.hpp"
#include "base/program/parsing/values.hpp"

namespace raftbus::inline program {
namespace {

struct QuotedText {
    std::string_view inside;
    std::string_view rest;  // after the closing quote, without blanks
};

// Returns nullopt unless the text begins with a quote that is closed. There are no escapes.
std::optional<QuotedText> leading_quoted_text(std::string_view text) {
    constexpr std::pair<std::string_view, std::string_view> kQuotes[] = {
        {"\"", "\""}, {"'", "'"}, {"“", "”"}, {"‘", "’"}};
    for (const auto& [open, close] : kQuotes) {
        if (!text.starts_with(open)) continue;
        const std::size_t end = text.find(close, open.size());
        if (end == std::string_view::npos) break;
        return QuotedText{text.substr(open.size(), end - open.size()),
                          trim_blanks(text.substr(end + close.size()))};
    }
    return std::nullopt;
}

bool is_comment_or_empty(std::string_view text) {
    return text.empty() || text.front() == '#' || text.front() == ';';
}

bool follows_blank(std::string_view text, std::size_t at) {
    return at > 0 && (text[at - 1] == ' ' || text[at - 1] == '\t');
}

// Returns the offset of the comment, or the size of the text. A '#' always begins a comment. A ';'
// begins one after a blank, unless an address follows: that ';' was meant to separate list items.
std::size_t comment_offset(std::string_view text) {
    const std::size_t hash = std::min(text.find('#'), text.size());
    for (std::size_t at = 0; at < hash; ++at) {
        if (text[at] != ';' || !follows_blank(text, at)) continue;
        const std::string_view rest = trim_blanks(text.substr(at + 1));
        const bool address_follows = rest.find("://") < rest.find_first_of(" \t");
        return address_follows ? hash : at;
    }
    return hash;
}

// `text` is everything after the '='.
void parse_config_value(std::string_view text, ConfigLine& line) {
    line.verbatim = trim_blanks(text.substr(0, text.find('#')));
    const auto quoted = leading_quoted_text(trim_blanks(text));
    if (quoted && is_comment_or_empty(quoted->rest)) {
        line.value = quoted->inside;
        return;
    }
    const std::size_t comment = comment_offset(text);
    line.value = trim_blanks(text.substr(0, comment));
    line.hash_touches_value =
        comment < text.size() && !line.value.empty() && !follows_blank(text, comment);
}

// Also accepts the spelling of a flag or of an environment variable.
std::string canonical_option_name(std::string_view written) {
    std::string name = absl::AsciiStrToLower(std::string(trim_blanks(written)));
    std::ranges::replace(name, '_', '-');
    for (const std::string_view prefix : {"export ", "--", "raftbus-"})
        if (name.starts_with(prefix)) name.erase(0, prefix.size());
    return name;
}

bool is_section_header(std::string_view line) {
    const std::size_t end = line.find(']');
    return line.starts_with('[') && end != std::string_view::npos &&
           is_comment_or_empty(trim_blanks(line.substr(end + 1)));
}

bool is_option_name(std::string_view name) {
    return !name.empty() && name.front() >= 'a' && name.find_first_of(":#") == name.npos;
}

// Returns the offset of the character that ends the name, or npos. Files written for Python's
// configparser set the lease with a colon. Any other line with a colon is probably YAML.
std::size_t separator_offset(std::string_view line) {
    const std::size_t colon = line.find(':');
    const bool sets_lease = canonical_option_name(line.substr(0, colon)) == "lease-duration";
    return sets_lease ? colon : line.find('=');
}

std::string advice_for_line(std::string_view line, const std::vector<ConfigLine>& earlier) {
    if (!earlier.empty() &&
        (earlier.back().value.ends_with(',') || earlier.back().value.ends_with('\\')))
        return "a value cannot continue on the next line; join the lines";
    if (line.starts_with("//") || line.starts_with("/*")) return "begin a comment with # or ;";
    if (line.starts_with('{') || line == "---" || line.find(": ") != line.npos)
        return "the file is not JSON or YAML; write lines such as id = 1";
    return "write lines such as id = 1 or insecure-bind = true, and begin a comment with # or ;";
}

}  // namespace

std::vector<ConfigLine> parse_config_lines(std::string_view text, const std::string& path) {
    std::vector<ConfigLine> lines;
    bool in_section = false;
    for (std::size_t number = 1; !text.empty(); ++number) {
        const std::size_t end = std::min(text.find('\n'), text.size());
        const std::string_view content = trim_blanks(text.substr(0, end));
        text.remove_prefix(std::min(end + 1, text.size()));
        if (is_comment_or_empty(content)) continue;
        if (is_section_header(content)) {
            in_section = true;
            continue;
        }
        const std::size_t equals = separator_offset(content);
        ConfigLine line{.number = number,
                        .name = canonical_option_name(content.substr(0, equals)),
                        .in_section = in_section};
        if (equals == std::string_view::npos || !is_option_name(line.name))
            throw Failure(Exit::refused,
                          fmt::format("line {} of {} does not have the form name = value: {}",
                                      number, path, excerpt_of(content)),
                          advice_for_line(content, lines));
        parse_config_value(content.substr(equals + 1), line);
        lines.push_back(std::move(line));
    }
    return lines;
}

std::string_view without_quotes(std::string_view value) {
    value = trim_blanks(value);
    const auto quoted = leading_quoted_text(value);
    return quoted && quoted->rest.empty() ? quoted->inside : value;
}

std::string as_config_value(std::string_view value) {
    if (without_quotes(value) == value && value.find_first_of("#;") == std::string_view::npos)
        return std::string(value);
    return fmt::format("{0}{1}{0}", value.contains('"') ? '\'' : '"', value);
}

std::string excerpt_of(std::string_view text) {
    constexpr std::size_t kBytesMax = 500;
    return escaped(text.substr(0, kBytesMax)) + (text.size() > kBytesMax ? "…" : "");
}

}  // namespace raftbus::inline program
