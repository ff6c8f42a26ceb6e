// SPDX-License-Identifier: MPL-2.0
// connections: what clients hold at the nodes right now: requests in flight, watches and locks.
#pragma once

#include <vector>

#include "base/program/output.hpp"
#include "observe/health/look.hpp"
#include "observe/health/stored_locks.hpp"

namespace raftbus::observe {

struct Connections {
    // node, client, program, pid, in_flight, watches, locks. The connection with the most requests
    // in flight comes first, and then the one with the most watches and locks.
    Records counts;
    // lock, state, node, client, program, pid, mode. The state is "holds" or "waits". Locks with
    // waiters come first, and a lock's holders precede its waiters. If no node reports a contender,
    // its row has only the host and the process that its key names.
    Records locks;
};

// Reads the nodes' answers to the question `vitals`. A node does not report what a transaction has
// written, so `stored` decides who holds each lock that it covers. For any other lock, the result
// may list a former holder.
Connections connections_of(const std::vector<const NodeLook*>& nodes, const StoredLocks& stored);

// Returns the entry of the last write to each lock, from the nodes' answers to `vitals`.
std::vector<const Value*> last_lock_writes(const std::vector<const NodeLook*>& nodes);

// Returns the clients that watch a lock, as maps like the rows of Connections::locks. The result is
// empty, and not an empty list, if a running node does not report its waiters.
Value lock_waiters_of(const std::vector<const NodeLook*>& nodes);

}  // namespace raftbus::observe
