// SPDX-License-Identifier: MPL-2.0
// machine_diagnosis: finds out why two instances of a user's machine disagree.
//
// It replays their history on new instances, and changes one condition at a time.
#pragma once

#include "sim/machine/machine_instance.hpp"

namespace raftbus::sim {

enum class MachineCause : std::uint8_t {
    unknown,  // Replays differ under equal conditions, or do not show the disagreement.
    addresses,
    iteration_order,
    uninitialized_memory,
    clock,
    process_id,
    kept_view,
    changing_query,
    // The remaining causes show only after a restart.
    rounded_number,
    misread_image,
    omitted_field,
};

struct MachineDisagreement {
    const std::deque<MachineStep>& history;  // Both instances have run these steps before.
    const MachineStep& step;
    const MachineOutcome& expected;
    const MachineOutcome& other;
};

// The order of the bytes of a saved image does not count as a difference.
MachineCause diagnose(const MachineType& type, const MachineDisagreement& disagreement);

// Returns the report for the user: the cause, the evidence and the remedy.
std::string explain(MachineCause cause, const MachineDisagreement& disagreement);

}  // namespace raftbus::sim
