// SPDX-License-Identifier: MPL-2.0
// lock_findings: the trouble that applications have with their locks. Pure.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "observe/health/look.hpp"
#include "observe/why/finding.hpp"

namespace raftbus::observe {

// Returns one finding for each lock whose holder has stopped renewing it, for at most five locks.
std::vector<Finding> stale_lock_findings(const Look& look, const Journals& journals);

// Returns a sentence about the lock with the most waiters, or nothing if no client waits. That is
// no finding, because locks are there to be waited for.
std::string awaited_lock_text(const Look& look);

// Returns a finding if some processes each hold a lock for which the next one waits.
std::optional<Finding> lock_cycle_finding(const Look& look);

}  // namespace raftbus::observe
