// SPDX-License-Identifier: MPL-2.0
// restore_writer: writes the leases, keys, quotas and settings of a restore.
//
// Owns: their order, in which none of them can obstruct another. Repeating the writes is harmless.
// Must not know: where the state comes from, why the cluster can take it.
#pragma once

#include "cli/maintenance/restore_plan.hpp"

namespace raftbus::cli::moving {

struct Restored {
    std::uint64_t written = 0;  // keys
    std::uint64_t timed = 0;    // of those, keys with a time to live or a lease
    std::uint64_t expired = 0;  // keys that were left out, because their time was over
    std::uint64_t present = 0;  // keys in the cluster afterwards
};

// Throws Failure.
Restored write_restore(Session& session, StateView& view, const Approved& plan,
                       const RestoreParts& parts);

}  // namespace raftbus::cli::moving
