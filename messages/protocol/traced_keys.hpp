// SPDX-License-Identifier: MPL-2.0
// traced_keys: the keys of a request in a form that `raftbus trace --key` can match exactly.
//
// The form is text of bounded size, with a space after each item. A single key is `#` and its
// FNV-1a hash. A range is its two bounds in hex with `..` between them; an empty end is unbounded.
// A range that exceeds a bound is widened, so a key is never missed. For `--prefix`, each single
// key also appears in hex: whole after `=`, or its first bytes after `~`.
#pragma once

#include <span>
#include <string>

#include "messages/protocol/operation_keys.hpp"

namespace raftbus {

// The result is never empty, so that it differs from a mark that has no facts.
std::string encode_traced_keys(std::span<const client::KeyUse> uses);

bool traced_keys_include(std::string_view encoded, std::string_view key);
bool traced_keys_touch_prefix(std::string_view encoded, std::string_view prefix);

}  // namespace raftbus
