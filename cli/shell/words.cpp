// SPDX-License-Identifier: MPL-2.0
#include "cli/shell/words.hpp"

#include <absl/strings/str_replace.h>
#include <fmt/format.h>

#include <charconv>
#include <optional>

#include "base/program/display.hpp"

namespace raftbus::cli {
namespace {

// The locale must not decide which bytes separate words.
bool is_blank(char c) {
    return c == ' ' || (c >= '\t' && c <= '\r');
}

class Splitter {
public:
    explicit Splitter(std::string_view line) : rest_(line) {
        while (!rest_.empty() && is_blank(rest_.back())) rest_.remove_suffix(1);
    }

    Result<std::vector<std::string>> split(std::size_t count) {
        std::vector<std::string> words;
        for (;;) {
            while (!rest_.empty() && is_blank(rest_.front())) rest_.remove_prefix(1);
            if (rest_.empty()) return words;
            std::string word;
            const char quote = rest_.front();
            const bool is_quoted = quote == '"' || quote == '\'';
            if (is_quoted && !take_quoted(word)) {
                return Error{fmt::format(
                    "the quote {} is not closed, or is not followed by a space", quote)};
            }
            const bool is_last = words.size() + 1 == count;
            if (!is_quoted) take_plain(word, is_last);
            if (is_last && !rest_.empty())
                return Error{fmt::format(
                    "text follows the closing quote {}; put quotes around all of it", quote)};
            words.push_back(std::move(word));
        }
    }

private:
    bool take_quoted(std::string& word) {
        const char quote = take();
        while (!rest_.empty() && rest_.front() != quote) {
            if (rest_.front() != '\\')
                word += take();
            else if (quote == '\'')
                take_in_single(word);
            else
                take_escape(word);
        }
        if (rest_.empty()) return false;
        take();
        return rest_.empty() || is_blank(rest_.front());
    }

    void take_plain(std::string& word, bool with_blanks) {
        while (!rest_.empty() && (with_blanks || !is_blank(rest_.front()))) {
            if (take_hex(word)) continue;
            if (rest_.starts_with("\\\\")) rest_.remove_prefix(1);
            word += take();
        }
    }

    void take_in_single(std::string& word) {
        if (rest_.starts_with("\\'")) rest_.remove_prefix(1);
        word += take();
    }

    void take_escape(std::string& word) {
        if (take_hex(word)) return;
        constexpr std::string_view kEscapes = "nrtab\"\\", kMeanings = "\n\r\t\a\b\"\\";
        const std::size_t at = rest_.size() < 2 ? std::string_view::npos : kEscapes.find(rest_[1]);
        if (at == std::string_view::npos) {
            word += take();
            return;
        }
        word += kMeanings[at];
        rest_.remove_prefix(2);
    }

    bool take_hex(std::string& word) {
        if (!rest_.starts_with("\\x") || rest_.size() < 4) return false;
        unsigned byte = 0;
        const char* const end = rest_.data() + 4;
        if (std::from_chars(end - 2, end, byte, 16).ptr != end) return false;
        word += static_cast<char>(byte);
        rest_.remove_prefix(4);
        return true;
    }

    char take() {
        const char c = rest_.front();
        rest_.remove_prefix(1);
        return c;
    }

    std::string_view rest_;
};

}  // namespace

Result<std::vector<std::string>> split_words(std::string_view line) {
    return split_words(line, SIZE_MAX);
}

Result<std::vector<std::string>> split_words(std::string_view line, std::size_t count) {
    return Splitter(line).split(count);
}

void warn_of_ignored_words(const program::Output& output, const std::vector<std::string>& words) {
    if (words.size() < 2 || words[1].starts_with('#')) return;
    output.note(fmt::format(
        "raftbus: warning: {} takes no arguments, so the rest of its line has no effect",
        words.front()));
}

std::string quoted_word(std::string_view word) {
    const bool plain =
        !word.empty() && word.find_first_of(" \t\n\r\v\f\"'") == std::string_view::npos;
    if (plain) return escaped(word);
    return '"' + absl::StrReplaceAll(escaped(word), {{"\"", "\\\""}}) + '"';
}

std::size_t last_word_start(std::string_view line) {
    std::size_t start = 0;
    char quote = 0;
    for (std::size_t i = 0; i < line.size(); ++i) {
        const char c = line[i];
        if (quote != 0) {
            if (c == '\\')
                ++i;
            else if (c == quote)
                quote = 0;
        } else if (is_blank(c)) {
            start = i + 1;
        } else if (i == start && (c == '"' || c == '\'')) {
            quote = c;
        }
    }
    return start;
}

}  // namespace raftbus::cli
