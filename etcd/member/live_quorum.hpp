// SPDX-License-Identifier: MPL-2.0
// live_quorum: keeps a forgotten --force-new-cluster from removing members that can still serve.
#pragma once

#include "etcd/member/peer_survey.hpp"
#include "storage/inspection.hpp"

namespace raftbus::etcd::member {

// Asks the other voters of the directory's cluster. Throws Failure{refused} if those that answer
// form a quorum without this member, because they may have acknowledged newer writes.
void refuse_recovery_beside_quorum(const Inspection& own, const PeerAccess& access,
                                   spdlog::logger& log);

}  // namespace raftbus::etcd::member
