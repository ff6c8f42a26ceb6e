// SPDX-License-Identifier: MPL-2.0
// version_guard: prevents an older node from ignoring a field that changes what a request does.
#pragma once

#include "raftbus/outcome.hpp"

namespace raftbus::v1::detail {

// Raises the request's `needs_version` to the cluster version that its fields need, including the
// fields of its steps and of nested transactions. A request without such fields stays unchanged.
void guard_version(Value::Map& request);

}  // namespace raftbus::v1::detail
