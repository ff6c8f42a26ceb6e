// SPDX-License-Identifier: MPL-2.0
// typed_text: converts between typed bytes and libedit's wide characters, without losing a byte.
//
// libedit drops every byte that is not a character of the locale. Here such a byte becomes one of
// the code points U+DC80 to U+DCFF, which are surrogates and therefore never real characters.
// For all bytes, bytes_of_typed(typed_characters(bytes)) == bytes.
#pragma once

#include <locale.h>

#include <optional>
#include <string>
#include <string_view>

namespace raftbus::cli {

// Makes this thread read and display text as UTF-8 while the object exists, if the process's locale
// has only ASCII. That is the case when LANG is unset or names a locale that is not installed.
// Any other encoding is the user's choice, and stays in effect.
class TypingLocale {
public:
    TypingLocale();
    ~TypingLocale();
    TypingLocale(const TypingLocale&) = delete;
    TypingLocale& operator=(const TypingLocale&) = delete;

private:
    locale_t previous_;  // The thread's locale, which the destructor restores.
};

// Removes the first character from `bytes`. Returns nullopt, and removes nothing, if `bytes` is
// empty or holds only the start of a character.
std::optional<wchar_t> take_typed_character(std::string& bytes);

std::wstring typed_characters(std::string bytes);
std::string bytes_of_typed(std::wstring_view characters);

// Returns true if the locale can represent all of the characters.
bool is_locale_text(std::wstring_view characters);

}  // namespace raftbus::cli
