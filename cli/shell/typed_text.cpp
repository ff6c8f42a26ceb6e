// SPDX-License-Identifier: MPL-2.0
#include "cli/shell/typed_text.hpp"

#include <langinfo.h>

#include <algorithm>
#include <array>
#include <climits>
#include <cwchar>
#include <cwctype>

namespace raftbus::cli {
namespace {

constexpr wchar_t kRawByteBase = 0xDC00;
constexpr std::size_t kInvalidSequence = static_cast<std::size_t>(-1);
constexpr std::size_t kIncompleteSequence = static_cast<std::size_t>(-2);

bool is_raw_byte(wchar_t character) {
    return character >= kRawByteBase + 0x80 && character <= kRawByteBase + 0xFF;
}

wchar_t take_raw_byte(std::string& bytes) {
    const wchar_t character = kRawByteBase + static_cast<unsigned char>(bytes.front());
    bytes.erase(0, 1);
    return character;
}

// Returns an empty string if the locale lacks the character.
std::string locale_bytes_of(wchar_t character) {
    std::array<char, MB_LEN_MAX> bytes{};
    std::mbstate_t state{};
    const std::size_t length = std::wcrtomb(bytes.data(), character, &state);
    return {bytes.data(), length == kInvalidSequence ? 0 : length};
}

// libedit takes the unprintable characters from U+0080 to U+00FF for editing keys.
bool is_meta_key(wchar_t character) {
    return character <= 0xFF && std::iswprint(static_cast<wint_t>(character)) == 0;
}

// Returns null if the locale is to stay as it is.
locale_t locale_for_typing() {
    if (std::string_view(nl_langinfo(CODESET)) != "ANSI_X3.4-1968") return locale_t{};
    static const locale_t utf8 = newlocale(LC_CTYPE_MASK, "C.UTF-8", locale_t{});
    return utf8;
}

}  // namespace

TypingLocale::TypingLocale() : previous_(uselocale(locale_for_typing())) {}

TypingLocale::~TypingLocale() {
    uselocale(previous_);
}

std::optional<wchar_t> take_typed_character(std::string& bytes) {
    if (bytes.empty()) return std::nullopt;
    wchar_t character = static_cast<unsigned char>(bytes.front());
    std::size_t length = 1;
    if (character >= 0x80) {
        std::mbstate_t state{};
        length = std::mbrtowc(&character, bytes.data(), bytes.size(), &state);
        if (length == kIncompleteSequence) return std::nullopt;
        if (length == kInvalidSequence || is_meta_key(character) ||
            locale_bytes_of(character) != bytes.substr(0, length))
            return take_raw_byte(bytes);
    }
    bytes.erase(0, length);
    return character;
}

std::wstring typed_characters(std::string bytes) {
    std::wstring characters;
    while (!bytes.empty()) {
        const std::optional<wchar_t> character = take_typed_character(bytes);
        characters += character ? *character : take_raw_byte(bytes);
    }
    return characters;
}

std::string bytes_of_typed(std::wstring_view characters) {
    std::string bytes;
    for (const wchar_t character : characters) {
        if (is_raw_byte(character))
            bytes += static_cast<char>(character - kRawByteBase);
        else
            bytes += locale_bytes_of(character);
    }
    return bytes;
}

bool is_locale_text(std::wstring_view characters) {
    return std::ranges::none_of(characters, is_raw_byte);
}

}  // namespace raftbus::cli
