// SPDX-License-Identifier: MPL-2.0
// repair_advice: the steps that an actor logs for a damaged or diverged data directory.
#pragma once

namespace raftbus {

// The default of the actors' option `repair_advice`. A command whose nodes need other steps sets
// that option. The text ends a sentence, so it begins in lower case and has no period.
inline constexpr const char* kRepairAdvice =
    "stop the node and run raftbus repair --force on its directory";

}  // namespace raftbus
