// SPDX-License-Identifier: MPL-2.0
// json: values as JSON, with one rule for bytes: a string when they are valid UTF-8, otherwise
// {"base64": "…"}.
#pragma once

#include <string>
#include <string_view>

#include "base/result.hpp"
#include "base/value.hpp"

namespace raftbus::inline program {

// On one line.
std::string to_json(const Value& value);

// The reverse. The error says where the text is not JSON.
Result<Value> from_json(std::string_view text);

}  // namespace raftbus::inline program
