// SPDX-License-Identifier: MPL-2.0
// final_diagnosis: gives a command that reports once the diagnosis of a view that keeps polling.
#pragma once

#include "observe/why/diagnosis.hpp"

namespace raftbus::observe {

enum class Watch : std::uint8_t {
    faults,   // A healthy cluster is watched for about one heartbeat.
    service,  // It is watched for a second. If it is idle, the leader sends a round of heartbeats.
};

// Continues the looks, of which there is at least one, until their diagnosis is not provisional.
// That takes kLasting if a symptom persists. A port that was silent is not asked again.
Diagnosis final_diagnosis(blocking::Client& client, Looks looks, Watch watch = Watch::faults);

}  // namespace raftbus::observe
