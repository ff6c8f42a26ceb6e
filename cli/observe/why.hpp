// SPDX-License-Identifier: MPL-2.0
// why: `raftbus trace why`: lists the findings, or prints the chain of causes for one question.
#pragma once

#include "cli/verb.hpp"

namespace raftbus::cli {

// Throws Failure{answered_no} after the chain if its end is not known.
void trace_why(Session& session);

}  // namespace raftbus::cli
