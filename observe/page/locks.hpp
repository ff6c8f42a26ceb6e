// SPDX-License-Identifier: MPL-2.0
// locks: finds the locks of a store, with their holders and waiters, for the web UI.
//
// Owns: the forms that locks have. A plain lock is one key below "lock/". The keys of a semaphore
// or a read-write lock state who holds it (lock_layout.hpp). In any other queue, the oldest key
// holds the lock: etcd names that key NAME/LEASE, and a recipe appends a sequence number to a
// prefix. Must not know: how a request reaches the cluster.
#pragma once

#include "observe/page/listing.hpp"

namespace raftbus::observe::page {

// `request` has the disjoint `prefixes` that the user may read, in byte order, and optionally
// `start`. The reply has `locks`, and `next` as in list_keys(). A lock has a `name` and `holders`
// (rows of keys). A queue also has `waiters`, the flags `more_holders` and `more_waiters`, and
// `by_prefix` if its name is the prefix of its keys.
// Queues outside "lock/" are found through the keys of leases, and are on the first
// page. They may be something else than locks, which the caller must judge. `complete` is false if
// that search has reached a bound or was refused.
Value list_locks(const Read& read, const Value& request);

}  // namespace raftbus::observe::page
