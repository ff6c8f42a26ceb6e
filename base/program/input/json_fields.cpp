// SPDX-License-Identifier: MPL-2.0
#include "base/program/input/json_fields.hpp"

#include <fmt/format.h>

#include <cctype>
#include <cmath>

#include "base/program/options.hpp"

namespace raftbus::inline program {

bool is_spelling_of(std::string_view given, std::string_view name) {
    const auto folded = [](std::string_view word) {
        std::string letters;
        for (const unsigned char c : word)
            if (c != '_' && c != '-' && c != ' ') letters += static_cast<char>(std::tolower(c));
        return letters;
    };
    return given == name || folded(given) == folded(name);
}

std::optional<std::uint64_t> json_unsigned(const Value& value) {
    constexpr double kExactEnd = 1ULL << 53;  // larger numbers may have been rounded
    if (const auto* number = std::get_if<std::uint64_t>(&value.data)) return *number;
    if (const auto* text = std::get_if<std::string>(&value.data)) return number_from(*text);
    const auto* real = std::get_if<double>(&value.data);
    if (!real || *real < 0 || *real >= kExactEnd || *real != std::floor(*real)) return std::nullopt;
    return static_cast<std::uint64_t>(*real);
}

std::optional<std::int64_t> json_signed(const Value& value) {
    if (const auto* number = std::get_if<std::int64_t>(&value.data)) return *number;
    const auto* real = std::get_if<double>(&value.data);
    const bool negative = real ? *real < 0 : value.text().starts_with('-');
    const auto size = json_unsigned(!negative ? value
                                    : real    ? Value(-*real)
                                              : Value(value.text().substr(1)));
    if (!size || *size > std::uint64_t{INT64_MAX}) return std::nullopt;
    return (negative ? -1 : 1) * static_cast<std::int64_t>(*size);
}

std::optional<bool> json_boolean(const Value& value) {
    if (const auto* truth = std::get_if<bool>(&value.data)) return *truth;
    const std::optional<std::uint64_t> number = json_unsigned(value);
    if (number == 1U || is_spelling_of(value.text(), "true")) return true;
    if (number == 0U || is_spelling_of(value.text(), "false")) return false;
    return std::nullopt;
}

std::optional<std::string> json_bytes(const Value& value) {
    if (const auto* text = std::get_if<std::string>(&value.data)) return *text;
    if (const auto* blob = std::get_if<Blob>(&value.data)) return blob->bytes;
    if (const auto* number = std::get_if<std::uint64_t>(&value.data))
        return std::to_string(*number);
    if (const auto* number = std::get_if<std::int64_t>(&value.data)) return std::to_string(*number);
    return std::nullopt;
}

std::string why_not_bytes(std::string_view field, const Value& value) {
    if (!value["base64"].empty()) return fmt::format("the field '{}' is not valid base64", field);
    return fmt::format(
        "the field '{}' is neither a string nor {{\"base64\": …}}; put it in double quotes", field);
}

}  // namespace raftbus::inline program
