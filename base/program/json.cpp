// SPDX-License-Identifier: MPL-2.0
#include "base/program/json.hpp"

#include <absl/strings/escaping.h>

#include <nlohmann/json.hpp>

#include "base/program/display.hpp"
#include "base/program/input/json_reader.hpp"

namespace raftbus::inline program {
namespace {

using Json = nlohmann::ordered_json;

Json json_of(const Value& value) {
    return std::visit(
        []<class T>(const T& data) -> Json {
            if constexpr (std::is_same_v<T, std::monostate>) {
                return nullptr;
            } else if constexpr (std::is_same_v<T, Blob>) {
                if (is_utf8(data.bytes)) return data.bytes;
                return {{"base64", absl::Base64Escape(data.bytes)}};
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

}  // namespace raftbus::inline program
