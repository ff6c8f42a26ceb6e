// SPDX-License-Identifier: MPL-2.0
// timing: derives the timeouts that the user has not set from those that the user has set.
//
// A default changes only if it conflicts with an option that is set, so a configuration that is
// valid with the defaults keeps them. Conflicts between set options remain for fault_in().
#pragma once

#include "node/config/options.hpp"

namespace raftbus::node {

// Adjusts `settings.raft`, and lists the changed options in `settings.derived`.
void derive_timing(const Options& options, NodeSettings& settings);

}  // namespace raftbus::node
