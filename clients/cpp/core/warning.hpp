// SPDX-License-Identifier: MPL-2.0
// warning: the client's log, for the rare events that no call can report.
#pragma once

#include <cstdint>
#include <cstdio>
#include <string>

#include "messages/protocol/printable.hpp"

namespace raftbus::v1::detail {

// Writes one line to stderr.
inline void warn(std::string_view message) {
    std::fputs(("raftbus: " + client::printable(message, SIZE_MAX) + "\n").c_str(), stderr);
}

}  // namespace raftbus::v1::detail
