// SPDX-License-Identifier: MPL-2.0
// descendants: signals all processes below this one.
//
// The caller must be a subreaper, so that a process whose parent has ended stays its descendant.
// Must not know: why they have to end.
#pragma once

#include <cstddef>

namespace raftbus::cli {

// Makes this process a subreaper. Throws Failure if its descendants could not be found.
void adopt_orphans();

// Returns the number of live processes that got the signal. A process that is created meanwhile may
// be missed.
std::size_t signal_descendants(int signal);

// Kills descendants until none is left that this user may signal.
void kill_descendants();

}  // namespace raftbus::cli
