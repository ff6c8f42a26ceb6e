// SPDX-License-Identifier: MPL-2.0
// restore_plan: what a restore will write, and the checks that the cluster can take all of it.
//
// Owns: every reason for which a restore is refused before its first write. Must not know: how the
// plan is carried out.
#pragma once

#include "cli/verb.hpp"
#include "storage/audit/state_view.hpp"

namespace raftbus::cli::moving {

struct RestorePlan {
    // Reads the whole view, and only reads the cluster. Throws Failure, which names the obstacle.
    static RestorePlan checked(Session& session, StateView& view);

    std::uint64_t keys = 0;
    bool with_leases = true;  // false: leased keys get a time to live
    std::vector<StateView::Lease> leases;
    std::map<std::string, std::uint64_t> owners;  // places in the cluster's keyring, by name
    StateView::Quotas quotas;
    StateView::Settings settings;
    StateView::Settings limits_meanwhile;  // settings that the keys need while they are written
};

// Refuses a restore before its first write.
[[noreturn]] void refuse_restore(const std::string& why, const std::string& next);

// Throws the error of a view that cannot be read. Returns the number of keys that have expired.
std::uint64_t each_key(StateView& view, std::string_view prefix, LargeValueAccess access,
                       const std::function<void(const StateView::Key&)>& use);

}  // namespace raftbus::cli::moving
