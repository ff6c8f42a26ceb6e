// SPDX-License-Identifier: MPL-2.0
// json: encodes and decodes the structs of messages.hpp as etcd's JSON gateway does.
//
// Bytes are in base64, integers are strings, enumerations have names, and a field with its default
// value is left out. The decoder also accepts plain numbers and names in camel case.
#pragma once

#include <algorithm>

#include "base/value.hpp"
#include "etcd/api/decoding.hpp"
#include "etcd/api/messages.hpp"

namespace raftbus::etcd::json {

// Returns a JSON string. Bytes that are not UTF-8 are replaced.
std::string quoted(const std::string& text);
std::string to_base64(std::string_view bytes);

// The remaining functions throw Malformed.
Value parse(std::string_view text, DecodingLimits limits = DecodingLimits());
std::string from_base64(const Value& text);
std::uint64_t integer_in(const Value& value, bool is_signed);
// True if `given` is the field's name as it is, or in camel case.
bool is_name_of(std::string_view given, std::string_view field);

template <class T>
bool is_default(const T& value) {
    if constexpr (std::is_same_v<T, Text>) return value.value.empty();
    if constexpr (kIsList<T> || kIsBytes<T>) return value.empty();
    if constexpr (kIsOptional<T>) return !value;
    if constexpr (std::is_scalar_v<T>) return value == T();
    return false;
}

template <class T>
void write(std::string& out, const T& value) {
    if constexpr (kIsList<T>) {
        out += '[';
        for (const auto& one : value) {
            if (out.back() != '[') out += ',';
            write(out, one);
        }
        out += ']';
    } else if constexpr (kIsOptional<T>) {
        write(out, *value);
    } else if constexpr (std::is_same_v<T, Text>) {
        out += json::quoted(value.value);
    } else if constexpr (kIsBytes<T>) {
        out += '"' + to_base64(value) + '"';
    } else if constexpr (std::is_enum_v<T>) {
        out += json::quoted(std::string(names_of(value).at(static_cast<std::size_t>(value))));
    } else if constexpr (std::is_same_v<T, bool>) {
        out += value ? "true" : "false";
    } else if constexpr (std::is_same_v<T, std::uint32_t>) {
        out += std::to_string(value);  // Only numbers of 64 bits are quoted.
    } else if constexpr (std::is_integral_v<T>) {
        out += '"' + std::to_string(value) + '"';
    } else {
        out += '{';
        T::fields(value, [&](std::uint32_t, std::string_view name, const auto& field) {
            if (is_default(field)) return;
            out.append(out.back() == '{' ? "\"" : ",\"").append(name).append("\":");
            write(out, field);
        });
        out += '}';
    }
}

template <class Message>
std::string encode(const Message& message) {
    std::string text;
    write(text, message);
    return text;
}

template <class Kind>
const Kind& expect(const Value& value, const char* kind) {
    const auto* content = std::get_if<Kind>(&value.data);
    if (!content) throw Malformed(std::string("expected ") + kind);
    return *content;
}

template <class Enum>
Enum enum_in(const Value& value) {
    if (!std::holds_alternative<std::string>(value.data))
        return checked_enum<Enum>(static_cast<std::int64_t>(integer_in(value, true)));
    const auto names = names_of(Enum());
    const auto found = std::ranges::find(names, value.text());
    if (found == names.end()) throw Malformed("expected a name such as " + std::string(names[0]));
    return static_cast<Enum>(found - names.begin());
}

template <class T>
void read(const Value& in, T& value, DecodingLimits& limits) {
    if (in.empty()) return;
    if constexpr (kIsList<T>) {
        for (const Value& one : expect<Value::List>(in, "an array")) {
            limits.add_element();
            read(one, value.emplace_back(), limits);
        }
    } else if constexpr (kIsOptional<T>) {
        read(in, content_of(value), limits);
    } else if constexpr (std::is_same_v<T, Text>) {
        value.value = expect<std::string>(in, "a string");
    } else if constexpr (std::is_same_v<T, Bytes>) {
        value = from_base64(in);
    } else if constexpr (std::is_enum_v<T>) {
        value = enum_in<T>(in);
    } else if constexpr (std::is_same_v<T, bool>) {
        value = expect<bool>(in, "true or false");
    } else if constexpr (std::is_integral_v<T>) {
        value = static_cast<T>(integer_in(in, std::is_signed_v<T>));
    } else {
        for (const auto& member : expect<Value::Map>(in, "an object"))
            T::fields(value, [&](std::uint32_t, std::string_view name, auto& field) {
                try {
                    if (is_name_of(member.first, name)) read(member.second, field, limits);
                } catch (const Malformed& error) {
                    throw Malformed(std::string(name) + ": " + error.what());
                }
            });
    }
}

// Accepts any bytes, and ignores unknown fields.
template <class Message>
Message decode(std::string_view text, DecodingLimits limits = DecodingLimits()) {
    Message message;
    const Value content = parse(text, limits);
    read(content, message, limits);
    return message;
}

}  // namespace raftbus::etcd::json
