// SPDX-License-Identifier: MPL-2.0
// rehearsal_of_peers: predicts whether the other members will take part in the switch.
//
// The switch may need the data of every voter, so a missing voter is an obstacle, whereas a missing
// learner only causes a warning.
#pragma once

#include "etcd/member/findings.hpp"
#include "etcd/member/member_settings.hpp"
#include "etcd/switch/state_report.hpp"

namespace raftbus::etcd::member {

// Only with `connects`, each member gets a request, on the routes and with the certificate that the
// switch would use.
void rehearse_peers(const EtcdMemberSettings& settings, const takeover::StateReport& report,
                    bool connects, Findings& findings);

}  // namespace raftbus::etcd::member
