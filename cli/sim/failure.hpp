// SPDX-License-Identifier: MPL-2.0
// failure: the messages before the failure of a simulated run.
#pragma once

#include <string>

#include "cli/sim/settings.hpp"
#include "cli/sim/summary.hpp"
#include "toolkit/output.hpp"

namespace raftbus::cli {

// Replays the failed run up to its failure. Returns the last messages that pass the filter of
// `options`, at most 30, in the view of `settings`.
std::string last_messages(const Output& output, const Options& options, const SimSettings& settings,
                          const SimReport& failed);

}  // namespace raftbus::cli
