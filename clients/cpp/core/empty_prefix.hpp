// SPDX-License-Identifier: MPL-2.0
// empty_prefix: finds the deletion of an empty prefix, which an unset variable usually causes.
#pragma once

#include "base/value.hpp"

namespace raftbus {

// Takes the fields of a request or of a step, and also searches the steps of a transaction.
bool deletes_empty_prefix(const Value::Map& fields);

}  // namespace raftbus
