// SPDX-License-Identifier: MPL-2.0
// recovery_mark: keeps a forgotten --force-new-cluster from removing the members that have joined
// since it was applied, even if none of them answers.
//
// The mark is a file in the node's directory. It exists from a recovery until the next start
// without the flag.
#pragma once

#include "storage/inspection.hpp"

namespace raftbus::etcd::member {

// Call it after the recovery, and before the node runs. A crash in between is harmless, because no
// member can have joined. Returns false if the disk is full.
[[nodiscard]] bool set_recovery_mark(Disk& disk);
void clear_recovery_mark(Disk& disk);
// Throws Failure{refused} if the mark exists, and the cluster has other members.
void refuse_repeated_recovery(Disk& disk, const Inspection& own);

}  // namespace raftbus::etcd::member
