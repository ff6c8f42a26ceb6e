// SPDX-License-Identifier: MPL-2.0
// field_set: a set of the fields that a request can have. A value.
#pragma once

#include <bitset>
#include <cstddef>
#include <initializer_list>
#include <stdexcept>
#include <string_view>

#include "messages/protocol/field.hpp"

namespace raftbus::client {

inline constexpr std::size_t kFieldCount = static_cast<std::size_t>(Field::alarms);

// A field that Fields can find. Invariant: the field precedes `alarms` in field.hpp, which the
// compiler checks.
class RequestField {
public:
    consteval RequestField(Field field) : field_(field) {
        if (field >= Field::alarms)
            throw std::logic_error("this field must precede alarms in field.hpp");
    }
    constexpr operator Field() const { return field_; }
    friend constexpr std::string_view to_string(RequestField field) {
        return to_string(field.field_);
    }

private:
    Field field_;
};

// A field's bit is its position in field.hpp.
using FieldSet = std::bitset<kFieldCount>;

consteval FieldSet field_set(std::initializer_list<RequestField> fields) {
    FieldSet set;
    for (const Field field : fields) set.set(static_cast<std::size_t>(field));
    return set;
}

}  // namespace raftbus::client
