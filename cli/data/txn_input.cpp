// SPDX-License-Identifier: MPL-2.0
#include "cli/data/txn_input.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

#include "base/program/display.hpp"
#include "base/program/failure.hpp"
#include "base/program/input/file_kind.hpp"
#include "base/program/input/json_fields.hpp"
#include "base/program/input/json_reader.hpp"
#include "base/program/options.hpp"
#include "base/suggest.hpp"
#include "clients/cpp/core/empty_prefix.hpp"
#include "messages/protocol/protocol.hpp"

namespace raftbus::cli {
namespace {

// The text may be longer than a request, because base64 and escapes shrink.
constexpr JsonLimits kTxnLimits{.bytes = 32 << 20, .values = 100'000};
constexpr std::string_view kTxnForm = R"(write {"if": [...], "then": [...], "else": [...]})";

// The fields of one kind of object, by type. Spaces separate the names.
struct TxnShape {
    std::string_view name;
    std::string_view bytes;
    std::string_view numbers;
    std::string_view booleans;
    std::string_view others;  // the node checks their types
};

constexpr TxnShape kTxnWhole{"a transaction", "", "", "prev", "if then else"};
constexpr TxnShape kTxnCondition{"a condition", "key prefix value",
                                 "revision count unchanged_since lease", "present", ""};
constexpr TxnShape kTxnRangeDelete{"DELETE", "prefix start end", "", "no_end prev", "op"};
constexpr TxnShape kTxnSteps[] = {
    {"SET", "key value", "ttl_ms lease", "keep_ttl ephemeral sequence prev", "op"},
    {"DELETE", "key", "", "prev", "op"},
    {"GET", "key", "", "with_ttl", "op consistency"},
    {"SCAN", "prefix start end", "limit", "no_end keys_only reverse", "op consistency"},
    {"COUNT", "prefix start end", "", "no_end keys_only reverse", "op consistency"},
    {"INCREMENT", "key", "", "", "op by"},
    {"APPEND", "key value", "", "", "op"},
    {"TXN", "", "", "", "op if then else"},
};
static_assert(std::size(kTxnSteps) + 1 == std::variant_size_v<client::TxnStep>,
              "each step needs a shape; DELETE has two");

[[noreturn]] void refuse_txn(const std::string& why, std::string_view advice) {
    throw Failure(Exit::refused, why, fmt::format("nothing was sent; {}", advice));
}

// Returns the name in `names` that `given` spells, or an empty string.
std::string spelled_name(std::string_view given, std::string_view names) {
    for (std::string& name : split(names, ' '))
        if (is_spelling_of(given, name)) return std::move(name);
    return {};
}

// Returns the field that spells `name`, or null.
const Value* spelled_field(const Value::Map& fields, std::string_view name) {
    for (const auto& [given, value] : fields)
        if (is_spelling_of(given, name) && !value.empty()) return &value;
    return nullptr;
}

std::string advice_for_field(std::string_view given, const TxnShape& shape) {
    if (!spelled_name(given, "if_absent if_present if_revision if_value nx xx").empty())
        return R"(a transaction's conditions belong in its field 'if', for example "if": [{"key": "lock", "present": false}])";
    if (shape.name == "SET" && !spelled_name(given, "ttl expire expires ex px").empty())
        return "write the time to live as ttl_ms, in milliseconds";
    std::vector<std::string> names;
    for (const std::string_view group : {shape.others, shape.bytes, shape.numbers, shape.booleans})
        names.append_range(split(group, ' '));
    const std::string meant = nearest(given, names);
    return fmt::format("{}valid fields are {}",
                       meant.empty() ? "" : fmt::format("did you mean {}? The ", meant),
                       fmt::join(names, ", "));
}

// Returns the field with the name and type that the protocol uses. `place` begins a message.
Value::Map::value_type txn_field(const std::string& given, const Value& value,
                                 const TxnShape& shape, const std::string& place) {
    const auto mistyped = [&](const std::string& name, std::string_view type) {
        refuse_txn(fmt::format("{}the field '{}' is not {}", place, name, type),
                   "docs/reference/protocol.md describes the fields");
    };
    if (const std::string name = spelled_name(given, shape.bytes); !name.empty()) {
        std::optional<std::string> bytes = json_bytes(value);
        if (!bytes) refuse_txn(place + why_not_bytes(name, value), "keys and values are strings");
        return {name, Blob{std::move(*bytes)}};
    }
    if (const std::string name = spelled_name(given, shape.numbers); !name.empty()) {
        if (!json_unsigned(value)) mistyped(name, "an unsigned integer");
        return {name, *json_unsigned(value)};
    }
    if (const std::string name = spelled_name(given, shape.booleans); !name.empty()) {
        if (!json_boolean(value)) mistyped(name, "true or false");
        return {name, *json_boolean(value)};
    }
    if (const std::string name = spelled_name(given, shape.others); !name.empty())
        return {name, name == "by" && json_signed(value) ? Value(*json_signed(value)) : value};
    const std::string shown = given.substr(0, 64);
    refuse_txn(fmt::format("{}{} has no field {}", place, shape.name, in_quotes(shown)),
               advice_for_field(shown, shape));
}

const Value::Map& txn_object(const Value& value, const std::string& place) {
    const auto* fields = std::get_if<Value::Map>(&value.data);
    if (!fields) refuse_txn(place + "not a JSON object", kTxnForm);
    return *fields;
}

Value::Map txn_fields(const Value::Map& given, const TxnShape& shape, const std::string& place) {
    Value::Map fields;
    for (const auto& [name, value] : given) {
        if (value.empty()) continue;  // null asks for nothing, and so does a flag that is off
        if (value == Value(false) && !spelled_name(name, "if_absent prev").empty()) continue;
        auto field = txn_field(name, value, shape, place);
        if (spelled_field(fields, field.first))
            refuse_txn(fmt::format("{}the field '{}' occurs twice", place, field.first),
                       "remove one of its spellings");
        fields.push_back(std::move(field));
    }
    return fields;
}

void convert_txn_parts(Value::Map& fields, const std::string& path);

// `path` is the position of the step, such as "then[0].else[2]".
Value::Map txn_step(const Value::Map& given, const std::string& path) {
    const std::string place = path + ": ";
    const Value* op = spelled_field(given, "op");
    const TxnShape* shape = std::ranges::find_if(
        kTxnSteps, [&](const TxnShape& one) { return op && is_spelling_of(op->text(), one.name); });
    if (shape == std::end(kTxnSteps))
        refuse_txn(place + (op ? "unknown op " + in_quotes(op->text().substr(0, 64))
                               : "the field 'op' is missing"),
                   "op must be " + client::step_names());
    if (shape->name == "DELETE" && !spelled_field(given, "key") &&
        (spelled_field(given, "prefix") || spelled_field(given, "start")))
        shape = &kTxnRangeDelete;
    Value::Map step = txn_fields(given, *shape, place);
    std::ranges::find(step, "op", &Value::Map::value_type::first)->second = shape->name;
    if (shape->name == "TXN") convert_txn_parts(step, path + ".");
    if (deletes_empty_prefix(step))
        refuse_txn(place + "an empty prefix would delete every key",
                   R"(to do that, write "start": "", "no_end": true)");
    return step;
}

// Converts the conditions and steps of a transaction. The JSON reader bounds the recursion.
void convert_txn_parts(Value::Map& fields, const std::string& path) {
    for (auto& [name, value] : fields) {
        if (name == "op" || name == "prev") continue;
        if (!std::holds_alternative<Value::List>(value.data)) value = Value::List{value};
        std::size_t index = 0;
        for (Value& part : std::get<Value::List>(value.data)) {
            const std::string position = fmt::format("{}{}[{}]", path, name, index++);
            const std::string place = position + ": ";
            const Value::Map& given = txn_object(part, place);
            part =
                name == "if" ? txn_fields(given, kTxnCondition, place) : txn_step(given, position);
        }
    }
}

Value transaction_json(Input& text) try {
    JsonReader reader(text, kTxnLimits);
    if (!reader.more()) reader.fail("not JSON: the input is empty");
    Value json = reader.read();
    if (reader.more()) reader.fail("more text follows the transaction; txn runs only one");
    return json;
} catch (const JsonError& error) {
    refuse_txn(fmt::format("{}, {}", text.name(), error.what()), kTxnForm);
}

}  // namespace

Value::Map read_transaction(Input input) {
    if (FileKind::of(input).binary) refuse_file_kind(input, "a transaction", kTxnForm);
    Input text = Input::as_utf8(std::move(input));
    Value json = transaction_json(text);
    if (!json.list().empty()) json = Value::Map{{"then", json}};
    Value::Map given = txn_object(json, "the transaction is ");
    std::erase(given, Value::Map::value_type("op", "TXN"));
    Value::Map request{{"op", "TXN"}};
    request.append_range(txn_fields(given, kTxnWhole, ""));
    convert_txn_parts(request, "");
    return request;
}

}  // namespace raftbus::cli
