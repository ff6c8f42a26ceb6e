// SPDX-License-Identifier: MPL-2.0
// c_ranges: the ranges of raftbus.h, and the conditions that compare the keys of a range.
#pragma once

#include "raftbus.h"
#include "raftbus/key_range.hpp"

namespace raftbus::v1::detail {

// Copies the range's bounds. Throws Failed with Code::bad_call if the range is invalid.
KeyRange key_range_of(const raftbus_range& range);

}  // namespace raftbus::v1::detail
