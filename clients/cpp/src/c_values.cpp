// SPDX-License-Identifier: MPL-2.0
#include "clients/cpp/src/c_values.hpp"

using raftbus::Value;
using raftbus::detail::give;
using raftbus::detail::lend;
using raftbus::detail::value_of;

namespace {

// Applies `change` to a field of the map, which is added if it is missing. Spoils the map if the
// arguments are not `valid`, or memory is lacking.
template <class Change>
void change_field(raftbus_value* map, const char* field, bool valid,
                  const Change& change) noexcept {
    if (map == nullptr) return;
    Value& whole = *reinterpret_cast<Value*>(map);
    auto* fields = std::get_if<Value::Map>(&whole.data);
    try {
        if (valid && fields != nullptr && field != nullptr) {
            for (auto& [name, value] : *fields)
                if (name == field) return change(value);
            return change(fields->emplace_back(field, Value()).second);
        }
    } catch (const std::exception&) {  // Ignored: the next line marks the map as invalid.
    }
    whole = {};
}

Value::List& list_in(Value& field) {
    if (field.empty()) field = Value::List{};
    return std::get<Value::List>(field.data);
}

}  // namespace

raftbus_value* raftbus_map(const char* op) try {
    return give(op != nullptr ? Value::Map{{"op", op}} : Value::Map{});
} catch (const std::exception&) {
    return nullptr;
}

void raftbus_free(raftbus_value* value) {
    delete reinterpret_cast<Value*>(value);
}

void raftbus_put_bytes(raftbus_value* map, const char* field, const void* bytes, size_t size) {
    change_field(map, field, bytes != nullptr || size == 0, [&](Value& value) {
        value = raftbus::Blob{std::string(std::string_view(static_cast<const char*>(bytes), size))};
    });
}

void raftbus_put_text(raftbus_value* map, const char* field, const char* text) {
    change_field(map, field, text != nullptr, [&](Value& value) { value = text; });
}

void raftbus_put_number(raftbus_value* map, const char* field, uint64_t number) {
    change_field(map, field, true, [&](Value& value) { value = number; });
}

void raftbus_put_signed(raftbus_value* map, const char* field, int64_t number) {
    change_field(map, field, true, [&](Value& value) { value = number; });
}

void raftbus_put_bool(raftbus_value* map, const char* field, int truth) {
    change_field(map, field, true, [&](Value& value) { value = truth != 0; });
}

void raftbus_append(raftbus_value* map, const char* field, raftbus_value* item) {
    change_field(map, field, !value_of(item).empty(), [&](Value& list) {
        list_in(list).push_back(std::move(*reinterpret_cast<Value*>(item)));
    });
    raftbus_free(item);
}

void raftbus_append_text(raftbus_value* map, const char* field, const char* text) {
    change_field(map, field, text != nullptr,
                 [&](Value& list) { list_in(list).emplace_back(text); });
}

void raftbus_append_number(raftbus_value* map, const char* field, uint64_t number) {
    change_field(map, field, true, [&](Value& list) { list_in(list).emplace_back(number); });
}

const raftbus_value* raftbus_field(const raftbus_value* map, const char* field) {
    return field != nullptr ? lend(value_of(map)[field]) : nullptr;
}

const raftbus_value* raftbus_item(const raftbus_value* list, size_t index) {
    return lend(value_of(list)[index]);
}

size_t raftbus_count(const raftbus_value* list) {
    return value_of(list).list().size();
}

const char* raftbus_bytes(const raftbus_value* value, size_t* size) {
    const std::string_view bytes = value_of(value).text();  // of a std::string, or null
    if (size != nullptr) *size = bytes.size();
    return bytes.data();
}

uint64_t raftbus_number(const raftbus_value* value) {
    return value_of(value).number();
}

int raftbus_bool(const raftbus_value* value) {
    return value_of(value).is_true();
}
