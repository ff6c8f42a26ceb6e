// SPDX-License-Identifier: MPL-2.0
#include "etcd/api/json.hpp"

#include <absl/strings/escaping.h>

#include <cctype>
#include <charconv>
#include <cmath>
#include <locale>
#include <nlohmann/json.hpp>

namespace raftbus::etcd::json {
namespace {

Value value_of(const nlohmann::json& in, DecodingLimits& limits) {
    if (in.is_boolean()) return in.get<bool>();
    if (in.is_number_unsigned()) return in.get<std::uint64_t>();
    if (in.is_number_integer()) return in.get<std::int64_t>();
    if (in.is_number_float()) return in.get<double>();
    if (in.is_string()) return in.get<std::string>();
    if (in.is_null()) return {};
    limits.enter();
    Value::List list;
    Value::Map map;
    for (const auto& member : in.items()) {
        if (in.is_array()) {
            limits.add_element();
            list.push_back(value_of(member.value(), limits));
        } else {
            map.emplace_back(member.key(), value_of(member.value(), limits));
        }
    }
    limits.leave();
    return in.is_array() ? Value(std::move(list)) : Value(std::move(map));
}

template <class Number>
std::optional<Number> number_in(std::string_view text) {
    Number number = 0;
    const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
    if (error != std::errc() || end != text.data() + text.size()) return std::nullopt;
    return number;
}

// A number with a point or an exponent is accepted only where a double holds every integer.
template <class Integer>
std::uint64_t parse_integer(std::string_view text) {
    constexpr double kExactEnd = 0x1p53;
    if (const auto number = number_in<Integer>(text)) return static_cast<std::uint64_t>(*number);
    const std::optional<double> real = number_in<double>(text);
    if (!real || std::trunc(*real) != *real || std::abs(*real) >= kExactEnd ||
        (*real < 0 && std::is_unsigned_v<Integer>))
        throw Malformed("expected an integer of 64 bits");
    return static_cast<std::uint64_t>(static_cast<Integer>(*real));
}

}  // namespace

std::string quoted(const std::string& text) {
    return nlohmann::json(text).dump(-1, ' ', false, nlohmann::json::error_handler_t::replace);
}

std::string to_base64(std::string_view bytes) {
    return absl::Base64Escape({bytes.data(), bytes.size()});
}

Value parse(std::string_view text, DecodingLimits limits) {
    const auto parsed = nlohmann::json::parse(text, nullptr, /*allow_exceptions=*/false);
    if (parsed.is_discarded()) throw Malformed("it is not valid JSON");
    return value_of(parsed, limits);
}

std::string from_base64(const Value& text) {
    const auto& encoded = expect<std::string>(text, "a string in base64");
    std::string bytes;
    if (!absl::Base64Unescape(encoded, &bytes) && !absl::WebSafeBase64Unescape(encoded, &bytes))
        throw Malformed("expected a string in base64");
    return bytes;
}

std::uint64_t integer_in(const Value& value, bool is_signed) {
    std::string digits(value.text());
    if (const auto* number = std::get_if<std::uint64_t>(&value.data))
        digits = std::to_string(*number);
    if (const auto* number = std::get_if<std::int64_t>(&value.data))
        digits = std::to_string(*number);
    if (const auto* number = std::get_if<double>(&value.data))
        digits = nlohmann::json(*number).dump();
    return is_signed ? parse_integer<std::int64_t>(digits) : parse_integer<std::uint64_t>(digits);
}

bool is_name_of(std::string_view given, std::string_view field) {
    if (given == field) return true;
    std::string camel_case;
    for (std::size_t i = 0; i < field.size(); ++i)
        if (field[i] != '_')
            camel_case += i > 0 && field[i - 1] == '_'
                              ? std::toupper(field[i], std::locale::classic())
                              : field[i];
    return given == camel_case;
}

}  // namespace raftbus::etcd::json
