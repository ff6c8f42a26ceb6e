// SPDX-License-Identifier: MPL-2.0
#include "clients/cpp/src/c_ranges.hpp"

#include "clients/cpp/src/c_values.hpp"
#include "clients/cpp/src/wire.hpp"

namespace raftbus::v1::detail {
namespace {

std::string_view checked_bytes(const void* bytes, std::size_t size) {
    if (size == 0) return {};
    if (bytes == nullptr) throw Failed({Code::bad_call, "a bound of the range is NULL"});
    return {static_cast<const char*>(bytes), size};
}

// Returns the name of a C enumerator. Throws if C has passed a number outside the enumeration.
template <std::size_t N>
std::string_view enumerator_name(const std::string_view (&names)[N], unsigned enumerator) {
    if (enumerator >= N) throw std::out_of_range("unknown enumerator");
    return names[enumerator];
}

raftbus_value* comparison(const raftbus_range& keys, std::string_view property,
                          raftbus_relation relation, Value operand) {
    constexpr std::string_view kRelations[] = {"=", "!=", "<", ">"};
    const std::string_view is = enumerator_name(kRelations, relation);
    const KeyRange range = key_range_of(keys);
    When condition = keys.kind == RAFTBUS_RANGE_KEY
                         ? When::compare(range.start(), property, is, std::move(operand))
                         : When::compare_range(range, property, is, std::move(operand));
    return give(std::move(condition.fields));
}

}  // namespace

KeyRange key_range_of(const raftbus_range& range) {
    const std::string_view start = checked_bytes(range.start, range.start_size);
    switch (range.kind) {
        case RAFTBUS_RANGE_KEY:
            return KeyRange::only(start);
        case RAFTBUS_RANGE_PREFIX:
            return KeyRange::prefix(start);
        case RAFTBUS_RANGE_BETWEEN:
            return KeyRange::between(start, checked_bytes(range.end, range.end_size));
        case RAFTBUS_RANGE_FROM:
            return KeyRange::from(start);
    }
    throw Failed({Code::bad_call, "the range has an unknown kind: see raftbus_range in raftbus.h"});
}

}  // namespace raftbus::v1::detail

raftbus_range raftbus_range_key(const void* key, size_t key_size) {
    return {RAFTBUS_RANGE_KEY, key, key_size, nullptr, 0};
}

raftbus_range raftbus_range_prefix(const void* prefix, size_t prefix_size) {
    return {RAFTBUS_RANGE_PREFIX, prefix, prefix_size, nullptr, 0};
}

raftbus_range raftbus_range_between(const void* start, size_t start_size, const void* end,
                                    size_t end_size) {
    return {RAFTBUS_RANGE_BETWEEN, start, start_size, end, end_size};
}

raftbus_range raftbus_range_from(const void* start, size_t start_size) {
    return {RAFTBUS_RANGE_FROM, start, start_size, nullptr, 0};
}

raftbus_value* raftbus_when_number(raftbus_range keys, raftbus_property property,
                                   raftbus_relation relation, uint64_t operand) try {
    constexpr std::string_view kProperties[] = {"revision", "created", "version", "lease"};
    return raftbus::detail::comparison(
        keys, raftbus::detail::enumerator_name(kProperties, property), relation, operand);
} catch (const std::exception&) {
    return nullptr;
}

raftbus_value* raftbus_when_value(raftbus_range keys, raftbus_relation relation, const void* value,
                                  size_t value_size) try {
    return raftbus::detail::comparison(
        keys, "value", relation,
        raftbus::detail::blob(raftbus::detail::checked_bytes(value, value_size)));
} catch (const std::exception&) {
    return nullptr;
}

raftbus_value* raftbus_range_map(const char* op, raftbus_range keys) try {
    if (op == nullptr) return nullptr;
    return raftbus::detail::give(
        raftbus::detail::range_request(op, raftbus::detail::key_range_of(keys)));
} catch (const std::exception&) {
    return nullptr;
}
