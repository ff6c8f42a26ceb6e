// SPDX-License-Identifier: MPL-2.0
#include "messages/protocol/fields.hpp"

#include <ranges>

#include "messages/protocol/unknown_field.hpp"

namespace raftbus::client {
namespace {

// An open-addressed table of the names: their places, from 1.
constexpr std::size_t kSlots = 256;
constexpr std::size_t first_slot(std::string_view name) {
    const auto byte = [](char c) { return std::size_t{static_cast<unsigned char>(c)}; };
    return (byte(name.front()) * 7 + byte(name.back()) * 19 + name.size()) % kSlots;
}
constexpr auto kBySlot = [] {
    std::array<std::uint8_t, kSlots> places{};
    for (std::size_t i = 0; i < kFieldCount; ++i) {
        std::size_t slot = first_slot(kProtocolFieldNames[i]);
        while (places[slot] != 0) slot = (slot + 1) % kSlots;
        places[slot] = static_cast<std::uint8_t>(i + 1);
    }
    return places;
}();

std::optional<Field> field_named(std::string_view name) {
    if (name.empty()) return std::nullopt;
    for (std::size_t slot = first_slot(name); kBySlot[slot] != 0; slot = (slot + 1) % kSlots)
        if (name == kProtocolFieldNames[kBySlot[slot] - 1])
            return static_cast<Field>(kBySlot[slot] - 1);
    return std::nullopt;
}

std::size_t place(Field field) {
    return static_cast<std::size_t>(field);
}

[[gnu::noinline]] std::string quoted(Field field) {
    return "field '" + std::string(to_string(field)) + "'";
}

}  // namespace

Fields::Fields(std::string_view body) {
    walk(body);
}

// Every request passes here. Inlined, the steps for one field need no calls.
[[gnu::flatten]] void Fields::walk(std::string_view body) {
    if (body.empty())
        return fail(ErrorCode::bad_request, "the body is empty: send one msgpack map");
    MsgpackReader reader(body);
    MsgpackValue map;
    constexpr std::string_view broken =
        "the body is not one whole msgpack map: it breaks off or "
        "holds a byte that is not msgpack";
    if (!reader.enter(map)) return fail(ErrorCode::bad_request, std::string(broken));
    if (map.kind != MsgpackKind::map) {
        const bool json = body.front() == '{';
        return fail(ErrorCode::bad_request, "the body must be a msgpack map, not " +
                                                std::string(to_string(map.kind)) +
                                                (json ? " (it looks like JSON)" : ""));
    }
    for (std::uint64_t i = 0; i < map.number; ++i) {
        MsgpackValue name{.kind = MsgpackKind::string};
        MsgpackValue value;
        if (!(reader.take_fixstr(name.bytes) || reader.read(name)) || !reader.read(value))
            return fail(ErrorCode::bad_request, std::string(broken));
        if (name.kind != MsgpackKind::string)
            fail(ErrorCode::bad_request,
                 "the names of fields must be str, not " + std::string(to_string(name.kind)));
        else if (const auto field = field_named(name.bytes))
            keep(*field, value);
        else if (!unknown_ && value.kind != MsgpackKind::nil)
            unknown_ = name.bytes;
    }
    if (!reader.done())
        fail(ErrorCode::bad_request, std::to_string(reader.left()) +
                                         " bytes follow the map: send exactly one map in a body");
}

void Fields::keep(Field field, const MsgpackValue& value) {
    if (given(field)) return fail(ErrorCode::bad_request, quoted(field) + " appears twice");
    if (given_ < kFew)
        values_[given_] = value;
    else
        more_.push_back(value);
    places_[place(field)] = static_cast<std::uint8_t>(++given_);
    if (value.kind != MsgpackKind::nil) present_[place(field)] = true;
}

[[gnu::noinline]] void Fields::fail(ErrorCode code, std::string message) {
    if (!failure_) failure_ = Failure{code, std::move(message), {}};
}

void Fields::mistyped(Field field, std::string_view expected, const MsgpackValue& value) {
    fail(ErrorCode::bad_request, quoted(field) + " must be " + std::string(expected) + ", not " +
                                     std::string(to_string(value.kind)));
}

void Fields::fail_for_unknown(const FieldSet& valid, std::string_view owner) {
    for (std::size_t at = 0; at < kFieldCount && !unknown_; ++at)
        if (present_[at] && !valid[at]) unknown_ = kProtocolFieldNames[at];
    fail(ErrorCode::bad_request, unknown_field_text(owner, unknown_.value(), valid));
}

std::string_view Fields::id() const {
    const MsgpackValue* value = given(Field::id);
    return value == nullptr ? std::string_view() : value->raw;
}

const MsgpackValue* Fields::given(Field field) const {
    const std::size_t at = places_[place(field)];
    if (at == 0) return nullptr;
    return at <= kFew ? &values_[at - 1] : &more_[at - 1 - kFew];
}

std::optional<std::string_view> Fields::bytes(RequestField field, std::uint64_t bytes_max) {
    const MsgpackValue* value = find(field);
    if (value == nullptr) return std::nullopt;
    if (value->kind != MsgpackKind::binary && value->kind != MsgpackKind::string) {
        mistyped(field, "bin or str", *value);
        return std::nullopt;
    }
    if (value->bytes.size() > bytes_max) {
        fail(ErrorCode::too_large, quoted(field) + " is " + std::to_string(value->bytes.size()) +
                                       " bytes long; the limit is " + std::to_string(bytes_max));
        return std::nullopt;
    }
    return value->bytes;
}

std::optional<std::uint64_t> Fields::number(RequestField field) {
    const MsgpackValue* value = find(field);
    if (value == nullptr) return std::nullopt;
    if (value->kind == MsgpackKind::unsigned_integer) return value->number;
    mistyped(field, "an unsigned integer", *value);
    return std::nullopt;
}

std::optional<std::int64_t> Fields::integer(RequestField field) {
    const MsgpackValue* value = find(field);
    if (value == nullptr) return std::nullopt;
    if (value->kind == MsgpackKind::negative_integer ||
        (value->kind == MsgpackKind::unsigned_integer && value->number <= INT64_MAX))
        return static_cast<std::int64_t>(value->number);
    mistyped(field, "an integer below 2^63", *value);
    return std::nullopt;
}

std::vector<std::uint64_t> Fields::numbers(RequestField field, std::size_t most) {
    const MsgpackValue* value = find(field);
    if (value == nullptr) return {};
    MsgpackReader reader(value->raw);
    MsgpackValue item;
    bool valid = reader.enter(item) && item.kind == MsgpackKind::array && item.number <= most;
    std::vector<std::uint64_t> numbers;
    while (valid && !reader.done()) {
        valid = reader.read(item) && item.kind == MsgpackKind::unsigned_integer;
        numbers.push_back(item.number);
    }
    if (!valid)
        fail(ErrorCode::bad_request, quoted(field) + " must be an array of at most " +
                                         std::to_string(most) + " unsigned integers");
    return numbers;
}

std::optional<bool> Fields::boolean(RequestField field) {
    const MsgpackValue* value = find(field);
    if (value == nullptr) return std::nullopt;
    if (value->kind == MsgpackKind::boolean) return value->boolean;
    mistyped(field, "a boolean", *value);
    return std::nullopt;
}

std::optional<std::string_view> Fields::text(RequestField field) {
    const MsgpackValue* value = find(field);
    if (value == nullptr) return std::nullopt;
    if (value->kind == MsgpackKind::string) return value->bytes;
    mistyped(field, "str", *value);
    return std::nullopt;
}

std::vector<std::string> Fields::list(RequestField field, std::uint64_t bytes_max) {
    return std::ranges::to<std::vector<std::string>>(items_of(packed_list(field, bytes_max)));
}

std::string_view Fields::packed_list(RequestField field, std::uint64_t bytes_max) {
    const MsgpackValue* value = find(field);
    if (value == nullptr) return {};
    MsgpackReader reader(value->raw);
    MsgpackValue item;
    bool valid =
        reader.enter(item) && item.kind == MsgpackKind::array && item.number <= kListItemsMax;
    while (valid && !reader.done())
        valid = reader.enter(item) && item.bytes.size() <= bytes_max &&
                (item.kind == MsgpackKind::binary || item.kind == MsgpackKind::string);
    if (valid) return value->raw;
    fail(ErrorCode::bad_request, quoted(field) + " must be an array of at most " +
                                     std::to_string(kListItemsMax) + " bin or str, of at most " +
                                     std::to_string(bytes_max) + " bytes each");
    return {};
}

std::vector<std::string_view> Fields::items_of(std::string_view packed_list) {
    MsgpackReader reader(packed_list);
    MsgpackValue item;
    std::vector<std::string_view> items;
    if (!reader.enter(item)) return items;
    items.reserve(item.number);
    while (!reader.done() && reader.enter(item)) items.push_back(item.bytes);
    return items;
}

}  // namespace raftbus::client
