// SPDX-License-Identifier: MPL-2.0
#include "toolkit/json.hpp"

#include <nlohmann/json.hpp>

#include "toolkit/display.hpp"
#include "toolkit/input/json_reader.hpp"

namespace raftbus::cli {
namespace {

using Json = nlohmann::ordered_json;

constexpr std::string_view kBase64 =
    "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";

Json json_of(const Value& value) {
    return std::visit(
        []<class T>(const T& data) -> Json {
            if constexpr (std::is_same_v<T, std::monostate>) {
                return nullptr;
            } else if constexpr (std::is_same_v<T, Blob>) {
                if (is_utf8(data.bytes)) return data.bytes;
                return {{"base64", base64(data.bytes)}};
            } else if constexpr (std::is_same_v<T, std::string>) {
                return is_utf8(data) ? data : escaped(data);
            } else if constexpr (std::is_same_v<T, Value::List>) {
                Json items = Json::array();
                for (const Value& item : data) items.push_back(json_of(item));
                return items;
            } else if constexpr (std::is_same_v<T, Value::Map>) {
                Json fields = Json::object();
                for (const auto& [name, field] : data) fields[name] = json_of(field);
                return fields;
            } else {
                return data;
            }
        },
        value.data);
}

}  // namespace

Result<Value> from_json(std::string_view text) try {
    Input input = Input::of_string(std::string(text));
    JsonReader reader(input, {});
    Value value = reader.read();
    if (reader.more()) reader.fail("not JSON: more text follows the value");
    return value;
} catch (const JsonError& error) {
    return Error{error.what()};
}

std::string to_json(const Value& value) {
    return json_of(value).dump();
}

std::string base64(std::string_view bytes) {
    std::string text;
    for (std::size_t i = 0; i < bytes.size(); i += 3) {
        const std::size_t here = std::min<std::size_t>(3, bytes.size() - i);
        std::uint32_t group = 0;
        for (std::size_t k = 0; k < 3; ++k) {
            group = group << 8 | (k < here ? static_cast<unsigned char>(bytes[i + k]) : 0U);
        }
        for (std::size_t k = 0; k < 4; ++k) {
            text += k <= here ? kBase64[group >> (18 - 6 * k) & 63] : '=';
        }
    }
    return text;
}

std::optional<std::string> from_base64(std::string_view text) {
    text = text.substr(0, text.find_last_not_of("=\r\n") + 1);
    std::string bytes;
    std::uint32_t bits = 0;
    int have = 0;
    for (const char c : text) {
        if (c == '\r' || c == '\n') continue;  // the base64 command wraps its lines
        const std::size_t digit = kBase64.find(c);
        if (digit == std::string_view::npos) return std::nullopt;
        bits = bits << 6 | static_cast<std::uint32_t>(digit);
        have += 6;
        if (have < 8) continue;
        have -= 8;
        bytes += static_cast<char>(bits >> have & 0xff);
    }
    if (have == 6) return std::nullopt;  // a single digit is left over: the text was cut
    return bytes;
}

}  // namespace raftbus::cli
