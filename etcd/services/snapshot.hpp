// SPDX-License-Identifier: MPL-2.0
// snapshot: the method Snapshot. It streams the keys of one revision, the leases, the users and the
// roles as etcd's database file, followed by that file's SHA-256.
#pragma once

namespace raftbus::etcd {

class Exchange;

void begin_snapshot(Exchange& exchange);

}  // namespace raftbus::etcd
