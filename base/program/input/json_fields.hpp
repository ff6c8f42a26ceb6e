// SPDX-License-Identifier: MPL-2.0
// json_fields: interprets fields of JSON that people or other tools have written.
//
// Owns: which other spellings of a name, number, boolean or string can mean only one thing. Each
// conversion returns nullopt for everything else. Must not know: the formats.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "base/value.hpp"

namespace raftbus::inline program {

// Ignores case, and the separators "_", "-" and space: "ttlMs" is "ttl_ms".
bool is_spelling_of(std::string_view given, std::string_view name);

// Accepts 5, 5.0 and "5".
std::optional<std::uint64_t> json_unsigned(const Value& value);
// Accepts the same forms, with an optional minus sign.
std::optional<std::int64_t> json_signed(const Value& value);
// Accepts true, "true" and 1, and their opposites.
std::optional<bool> json_boolean(const Value& value);
// Accepts a string, {"base64": "…"}, and an integer, which stands for its decimal digits.
std::optional<std::string> json_bytes(const Value& value);
// Explains why json_bytes() refuses the value of this field.
std::string why_not_bytes(std::string_view field, const Value& value);

}  // namespace raftbus::inline program
