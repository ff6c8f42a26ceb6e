// SPDX-License-Identifier: MPL-2.0
// history: parses the value of `--history` and of `raftbus config set history`.
#pragma once

#include "messages/settings.hpp"
#include "toolkit/options.hpp"

namespace raftbus::cli {

// Accepts "1h", "100000" (revisions), "512MiB", a comma-separated list of these, or "off". Appends
// to `ambiguities` if the text has another plausible meaning. Throws Failure{refused}.
HistoryLimits history_from(const Setting& setting, std::vector<Ambiguity>& ambiguities);

}  // namespace raftbus::cli
