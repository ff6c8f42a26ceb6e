// SPDX-License-Identifier: MPL-2.0
#include "base/program/input/json_tokens.hpp"

#include <absl/strings/escaping.h>
#include <utf8proc.h>

#include <algorithm>
#include <charconv>
#include <cstring>

#include "base/program/display.hpp"
#include "base/program/options.hpp"

namespace raftbus::inline program {
namespace {

bool is_ascii_byte(char c) {
    return static_cast<unsigned char>(c) < 0x80;
}

// Returns the number of leading ASCII characters that stand for themselves in a JSON string.
std::size_t literal_bytes_in(std::string_view text) {
    constexpr std::uint64_t kEachByte = 0x0101'0101'0101'0101;
    const char* at = text.data();
    const char* const end = at + text.size();
    for (std::uint64_t word = 0; end - at >= 8; at += 8) {
        std::memcpy(&word, at, sizeof word);
        // An ASCII byte gets its highest bit from a subtraction only if the result is negative.
        const std::uint64_t controls = word - kEachByte * ' ';
        const std::uint64_t quotes = (word ^ (kEachByte * '"')) - kEachByte;
        const std::uint64_t backslashes = (word ^ (kEachByte * '\\')) - kEachByte;
        if (((word | controls | quotes | backslashes) & (kEachByte * 0x80)) != 0) break;
    }
    while (at != end && is_ascii_byte(*at) && *at >= ' ' && *at != '"' && *at != '\\') ++at;
    return static_cast<std::size_t>(at - text.data());
}

}  // namespace

bool JsonTokens::take(std::string_view token) {
    skip_spaces();
    if (!rest_.starts_with(token)) return false;
    rest_.remove_prefix(token.size());
    return true;
}

std::optional<std::uint64_t> JsonTokens::take_number() {
    skip_spaces();
    std::size_t count = 0;
    while (count < rest_.size() && rest_[count] >= '0' && rest_[count] <= '9') ++count;
    if (count > 1 && rest_.front() == '0') return std::nullopt;
    return number_from(take_prefix(count));
}

std::optional<std::string> JsonTokens::take_bytes() {
    if (!take("{")) return take_string();
    if (!take(R"("base64":)")) return std::nullopt;
    const std::optional<std::string> encoded = take_string();
    std::string bytes;
    if (!encoded || !take("}") || !absl::Base64Unescape(*encoded, &bytes)) return std::nullopt;
    return bytes;
}

bool JsonTokens::may_be_cut() const {
    constexpr std::size_t kTokenBytesMax = 16;
    return rest_.size() < kTokenBytesMax;
}

void JsonTokens::skip_spaces() {
    while (!rest_.empty() && rest_.front() == ' ') rest_.remove_prefix(1);
}

std::string_view JsonTokens::take_prefix(std::size_t count) {
    const std::string_view prefix = rest_.substr(0, count);
    rest_.remove_prefix(count);
    return prefix;
}

std::optional<std::string> JsonTokens::take_string() {
    if (!take("\"")) return std::nullopt;
    std::string text;
    for (;;) {
        text += take_prefix(literal_bytes_in(rest_));
        if (rest_.empty()) return std::nullopt;
        if (rest_.front() == '"') break;
        if (rest_.front() == '\\') {
            if (!take_escape(text)) return std::nullopt;
            continue;
        }
        const std::string_view others = take_prefix(
            static_cast<std::size_t>(std::ranges::find_if(rest_, is_ascii_byte) - rest_.begin()));
        if (others.empty() || !is_utf8(others)) return std::nullopt;
        text += others;
    }
    rest_.remove_prefix(1);
    return text;
}

bool JsonTokens::take_escape(std::string& into) {
    constexpr std::string_view kLetters = "\"\\/bfnrt";
    constexpr std::string_view kMeanings = "\"\\/\b\f\n\r\t";
    if (rest_.size() < 2) return false;
    if (const std::size_t which = kLetters.find(rest_[1]); which != std::string_view::npos) {
        into += kMeanings[which];
        rest_.remove_prefix(2);
        return true;
    }
    // A character beyond 16 bits is written as a high and a low surrogate.
    constexpr std::uint32_t kHigh = 0xD800, kLow = 0xDC00, kSurrogatesEnd = 0xE000;
    std::optional<std::uint32_t> code = take_code_unit();
    if (!code) return false;
    if (*code >= kHigh && *code < kSurrogatesEnd) {
        const std::uint32_t low = take_code_unit().value_or(0);
        if (*code >= kLow || low < kLow || low >= kSurrogatesEnd) return false;
        code = 0x1'0000 + ((*code - kHigh) << 10) + (low - kLow);
    }
    utf8proc_uint8_t bytes[4];
    const utf8proc_ssize_t count =
        utf8proc_encode_char(static_cast<utf8proc_int32_t>(*code), bytes);
    into.append(reinterpret_cast<const char*>(bytes), static_cast<std::size_t>(count));
    return true;
}

// Takes an escape of the form \uXXXX.
std::optional<std::uint32_t> JsonTokens::take_code_unit() {
    constexpr std::size_t kEscapeBytes = 6;
    if (rest_.size() < kEscapeBytes || !rest_.starts_with("\\u")) return std::nullopt;
    const char* const end = rest_.data() + kEscapeBytes;
    std::uint32_t unit = 0;
    if (std::from_chars(rest_.data() + 2, end, unit, 16).ptr != end) return std::nullopt;
    rest_.remove_prefix(kEscapeBytes);
    return unit;
}

}  // namespace raftbus::inline program
