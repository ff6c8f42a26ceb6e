// SPDX-License-Identifier: MPL-2.0
// stall: names what a request was waiting for, from the step that its path lacks.
#pragma once

#include <string>

#include "observe/trace/path.hpp"

namespace raftbus::observe {

// Returns a phrase such as "a quorum: only n1 has stored the entry". The path must have a hop.
std::string awaited_by(const TracePath& path);

}  // namespace raftbus::observe
