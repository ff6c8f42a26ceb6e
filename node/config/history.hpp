// SPDX-License-Identifier: MPL-2.0
// history: parses the value of `--history` and of `raftbus config set history`.
#pragma once

#include "base/program/options.hpp"
#include "messages/settings.hpp"

namespace raftbus::node {

// Accepts "1h", "100000revisions", "512MiB", a comma-separated list of these, or "off". Throws
// Failure{refused}, also if the text has more than one plausible meaning.
HistoryLimits history_from(const Setting& setting);

}  // namespace raftbus::node
