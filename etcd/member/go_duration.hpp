// SPDX-License-Identifier: MPL-2.0
// go_duration: reads the durations in etcd's flags, which have Go's syntax and range.
#pragma once

#include <chrono>

#include "base/program/options.hpp"

namespace raftbus::etcd::member {

// Also accepts the durations of raftbus's own options. A number without a unit counts in `unit`.
// A negative duration becomes zero, and one of more than 30 years becomes 30 years.
// Throws Failure{refused}.
std::chrono::nanoseconds go_duration_of(const Setting& setting, std::chrono::nanoseconds unit);

}  // namespace raftbus::etcd::member
