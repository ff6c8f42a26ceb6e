// SPDX-License-Identifier: MPL-2.0
// final_diagnosis: gives a command that reports once the diagnosis of a view that keeps polling.
#pragma once

#include "observe/why/diagnosis.hpp"

namespace raftbus::observe {

// Continues the looks, of which there is at least one, until their diagnosis is not provisional.
// That takes about one heartbeat on a healthy cluster, and kLasting if a symptom persists. A port
// that was silent is not asked again.
Diagnosis final_diagnosis(blocking::Client& client, Looks looks);

}  // namespace raftbus::observe
