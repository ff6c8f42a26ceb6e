// SPDX-License-Identifier: MPL-2.0
// c_values: a raftbus_value is a Value; one that is not a map is spoilt as a request.
//
// Owns: the casts between the two. Must not know: clients.
#pragma once

#include "raftbus.h"
#include "raftbus/outcome.hpp"

namespace raftbus::v1::detail {

inline const Value& value_of(const raftbus_value* value) {
    static const Value none;
    return value != nullptr ? *reinterpret_cast<const Value*>(value) : none;
}

// A view for C; NULL for nil.
inline const raftbus_value* lend(const Value& value) {
    return value.empty() ? nullptr : reinterpret_cast<const raftbus_value*>(&value);
}

// For C to own; NULL for nil.
inline raftbus_value* give(Value value) {
    return value.empty() ? nullptr : reinterpret_cast<raftbus_value*>(new Value(std::move(value)));
}

}  // namespace raftbus::v1::detail
