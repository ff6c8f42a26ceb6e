// SPDX-License-Identifier: MPL-2.0
// rehearsal_of_listeners: predicts whether a member can listen on all of its URLs.
#pragma once

#include "etcd/member/findings.hpp"
#include "etcd/member/member_settings.hpp"

namespace raftbus::etcd::member {

// A port that is in use is an obstacle only if the member is stopped.
void rehearse_listeners(const EtcdMemberSettings& member, bool is_stopped, Findings& findings);

}  // namespace raftbus::etcd::member
