// SPDX-License-Identifier: MPL-2.0
// restore_plan: what a restore will write beside its keys, and the checks that only a restore
// needs.
//
// Must not know: how the plan is carried out.
#pragma once

#include "cli/maintenance/state_copy.hpp"
#include "cli/migrate/plan.hpp"

namespace raftbus::cli::moving {

struct RestoreParts {
    bool with_leases = true;  // false: leased keys get a time to live
    std::vector<StateView::Lease> leases;
    StateView::Quotas quotas;
    StateView::Settings settings;
    std::vector<auth::Holder> users;   // The backup's users with key files that the cluster lacks.
    std::vector<std::string> revoked;  // The cluster's users that the backup knows as revoked.
};

// Reads the whole copy, and only reads the cluster. Adds the keys and the findings to the plan.
// Throws Failure.
RestoreParts plan_restore(Session& session, const StateCopy& copy, Plan& plan);

// Refuses a restore before its first write.
[[noreturn]] void refuse_restore(const std::string& why, const std::string& next);

// Throws the error of a view that cannot be read. Returns the number of keys that have expired.
std::uint64_t each_key(StateView& view, LargeValueAccess access,
                       const std::function<void(const StateView::Key&)>& use);

}  // namespace raftbus::cli::moving
