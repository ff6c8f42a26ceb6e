// SPDX-License-Identifier: MPL-2.0
#include "base/program/parsing/values.hpp"

#include <absl/strings/ascii.h>
#include <absl/strings/str_split.h>

#include <algorithm>
#include <charconv>
#include <cmath>

namespace raftbus::inline program {
namespace {

struct Quantity {
    std::string_view number;  // digits and decimal points
    std::string_view unit;    // may be empty
};

// Removes a number and its unit from the front of the text.
Quantity take_quantity(std::string_view& text) {
    constexpr std::string_view kNumeric = "0123456789.";
    const std::string_view number = text.substr(0, text.find_first_not_of(kNumeric));
    text.remove_prefix(number.size());
    const std::string_view unit = text.substr(0, text.find_first_of(kNumeric));
    text.remove_prefix(unit.size());
    return {number, trim_blanks(unit)};
}

template <class Number>
std::optional<Number> whole_text_as(std::string_view text) {
    Number number = 0;
    const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
    if (error != std::errc{} || end != text.data() + text.size()) return std::nullopt;
    return number;
}

std::optional<double> microseconds_per(std::string_view unit) {
    constexpr std::pair<std::string_view, double> kUnits[] = {
        {"us µs μs usec microsecond microseconds", 1},
        {"ms msec millisecond milliseconds", 1e3},
        {"s sec secs second seconds", 1e6},
        {"m min mins minute minutes", 60e6},
        {"h hr hrs hour hours", 3600e6},
        {"d day days", 24 * 3600e6},
        {"w week weeks", 7 * 24 * 3600e6}};
    if (unit == "M") return std::nullopt;  // It may mean minutes, months or mebibytes.
    for (const auto& [names, microseconds] : kUnits)
        if (std::ranges::contains(split(names, ' '), absl::AsciiStrToLower(std::string(unit))))
            return microseconds;
    return std::nullopt;
}

std::optional<std::uint64_t> bytes_per(std::string_view unit) {
    const std::string name = absl::AsciiStrToLower(std::string(unit));
    if (name == "b" || name == "byte" || name == "bytes") return 1;
    std::uint64_t binary = 1, decimal = 1;
    for (const std::string prefix : {"k", "m", "g", "t"}) {
        binary *= 1024;
        decimal *= 1000;
        if (name == prefix || name == prefix + "i" || name == prefix + "ib") return binary;
        if (name == prefix + "b") return decimal;
    }
    return std::nullopt;
}

}  // namespace

std::optional<std::uint64_t> number_from(std::string_view text) {
    return whole_text_as<std::uint64_t>(text);
}

std::optional<std::uint64_t> count_from(std::string_view text) {
    text = trim_blanks(text);
    const std::size_t first = text.find_first_of(",_");
    if (first == std::string_view::npos) return number_from(text);
    if (first == 0 || first > 3 || text[0] == '0' || (text.size() - first) % 4 != 0)
        return std::nullopt;
    std::string digits(text.substr(0, first));
    for (std::size_t at = first; at < text.size(); at += 4) {
        if (text[at] != text[first]) return std::nullopt;
        digits += text.substr(at + 1, 3);
    }
    return number_from(digits);
}

std::optional<std::chrono::microseconds> duration_from(std::string_view text,
                                                       std::chrono::microseconds unit) {
    constexpr double kMicrosecondsMax = 1e15;  // about 31 years
    text = trim_blanks(text);
    double total = 0;
    std::optional<double> previous_scale;  // Each unit must be smaller than the previous one.
    do {
        const Quantity part = take_quantity(text);
        const auto number = whole_text_as<double>(part.number);
        const bool is_bare_number = part.unit.empty() && text.empty() && !previous_scale;
        const std::optional<double> scale =
            is_bare_number ? static_cast<double>(unit.count()) : microseconds_per(part.unit);
        if (!number || !scale || (previous_scale && *scale >= *previous_scale)) return std::nullopt;
        total += *number * *scale;
        previous_scale = scale;
    } while (!text.empty());
    if (total > kMicrosecondsMax) return std::nullopt;
    return std::chrono::microseconds(std::llround(total));
}

std::optional<std::uint64_t> bytes_from(std::string_view text) {
    constexpr std::uint64_t kBytesMax = INT64_MAX;
    if (const auto count = count_from(text)) return *count <= kBytesMax ? count : std::nullopt;
    text = trim_blanks(text);
    const Quantity size = take_quantity(text);
    const auto scale = bytes_per(size.unit);
    if (!scale || !text.empty()) return std::nullopt;
    if (const auto whole = number_from(size.number))
        return *whole <= kBytesMax / *scale ? std::optional(*whole * *scale) : std::nullopt;
    const auto number = whole_text_as<double>(size.number);
    if (!number || *scale == 1) return std::nullopt;
    const double bytes = *number * static_cast<double>(*scale);
    if (bytes >= static_cast<double>(kBytesMax)) return std::nullopt;
    return static_cast<std::uint64_t>(std::llround(bytes));
}

std::optional<bool> switch_from(std::string_view text) {
    const std::string word = absl::AsciiStrToLower(std::string(trim_blanks(text)));
    if (word == "true" || word == "yes" || word == "on" || word == "1") return true;
    if (word == "false" || word == "no" || word == "off" || word == "0") return false;
    return std::nullopt;
}

std::vector<std::string> split(std::string_view text, char separator) {
    return absl::StrSplit(absl::string_view(text.data(), text.size()), separator,
                          absl::SkipEmpty());
}

std::vector<std::string> split_list(std::string_view text, char separator) {
    std::vector<std::string> items;
    for (const std::string& part : split(text, separator))
        if (const std::string_view item = trim_blanks(part); !item.empty())
            items.emplace_back(item);
    return items;
}

std::string_view trim_blanks(std::string_view text) {
    constexpr std::string_view kBlanks[] = {" ",      "\t",     "\r",     "\n",
                                            "\u00a0", "\u200b", "\u202f", "\u3000"};
    for (std::size_t before = 0; before != text.size();) {
        before = text.size();
        for (const std::string_view blank : kBlanks) {
            if (text.starts_with(blank)) text.remove_prefix(blank.size());
            if (text.ends_with(blank)) text.remove_suffix(blank.size());
        }
    }
    return text;
}

}  // namespace raftbus::inline program
