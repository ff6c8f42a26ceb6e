// SPDX-License-Identifier: MPL-2.0
// readiness: waits for a cluster that is still starting.
#pragma once

#include "toolkit/client/client.hpp"
#include "toolkit/output.hpp"

namespace raftbus::cli {

enum class Awaited {
    responding_nodes,  // at least one endpoint responds, and all that respond know a leader
    all_nodes,         // every endpoint responds and knows a leader
};

// Returns once the nodes are ready, once a node rejects the credential, or after `limit`. The
// command then runs in every case, and reports a failure with its usual exit code. Throws Failure
// only after a signal.
void wait_for_cluster(Client& client, const Output& output, Awaited awaited,
                      std::chrono::microseconds limit);

}  // namespace raftbus::cli
