// SPDX-License-Identifier: MPL-2.0
// journal_findings: the findings that follow from the nodes' journals and locks. Pure.
//
// Owns: which incidents are worth a finding, and their order. Must not know: where they are shown.
#pragma once

#include "observe/why/evidence.hpp"
#include "observe/why/finding.hpp"

namespace raftbus::observe {

// Returns the problems that persist and those of the last kRecent, the gravest kind first.
std::vector<Finding> journal_findings(const Evidence& evidence);

}  // namespace raftbus::observe
