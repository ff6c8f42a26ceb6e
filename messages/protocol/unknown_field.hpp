// SPDX-License-Identifier: MPL-2.0
// unknown_field: the message for a field that a request must not have.
#pragma once

#include <string>
#include <string_view>

#include "messages/protocol/field_set.hpp"

namespace raftbus::client {

// `owner` is the name of an operation, or words such as "a condition". `valid` has its fields.
[[gnu::cold]] std::string unknown_field_text(std::string_view owner, std::string_view name,
                                             const FieldSet& valid);

}  // namespace raftbus::client
