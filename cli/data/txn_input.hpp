// SPDX-License-Identifier: MPL-2.0
// txn_input: turns the JSON of `raftbus txn` into a request.
//
// Owns: the rule that no field is dropped. A node ignores the fields that an operation does not
// have, so they are refused here. Must not know: which values and combinations a node accepts.
#pragma once

#include "base/program/input/input.hpp"
#include "base/value.hpp"

namespace raftbus::cli {

// Returns a TXN request. Throws Failure{refused}.
Value::Map read_transaction(Input input);

}  // namespace raftbus::cli
