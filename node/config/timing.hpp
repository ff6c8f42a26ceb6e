// SPDX-License-Identifier: MPL-2.0
// timing: derives the timeouts that the user has not set from those that the user has set.
//
// A default changes only if it conflicts with an option that is set, so a configuration that is
// valid with the defaults keeps them. Conflicts between set options remain for fault_in().
#pragma once

#include "node/options.hpp"

namespace raftbus::cli {

// Adjusts `settings.raft`, and lists the changed options in `settings.derived`.
void derive_timing(const Options& options, NodeSettings& settings);

// Returns whether the option lease-duration is a number without a unit, below 30, that is not
// longer than the heartbeat when read as milliseconds. No node can run with such a lease.
// Throws Failure{refused} for an invalid timing option.
bool lease_is_too_short_for_milliseconds(const Options& options);

// Returns a warning if the option lease-duration has no unit and counts milliseconds, because a
// smaller number in a file counts seconds. Otherwise returns an empty text.
std::string lease_unit_warning(const Options& options);

}  // namespace raftbus::cli
