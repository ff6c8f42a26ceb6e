// SPDX-License-Identifier: MPL-2.0
// setting_text: the values of cluster settings with their units, for a terminal.
//
// Scripts depend on the output in a pipe, so callers use these texts only for a terminal.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

namespace raftbus::cli {

// Returns a text such as "256.0 MiB", "1h30m", "1,000 items", "16.0 MiB/s", "on" or "off". The
// value of a setting that this release does not know remains a plain number.
std::string setting_text(std::string_view name, std::uint64_t value);

}  // namespace raftbus::cli
