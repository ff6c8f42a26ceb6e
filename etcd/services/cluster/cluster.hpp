// SPDX-License-Identifier: MPL-2.0
// cluster: the methods that describe or maintain the cluster, and the pages /version and /health.
#pragma once

#include "etcd/translator/exchange.hpp"

namespace raftbus::etcd {

// Kubernetes sends progress requests only to a server of at least version 3.5.13.
inline constexpr const char* kEtcdVersion = "3.6.0";

void serve_status(Exchange& exchange, const Empty& request);
// Every member lists the alarms of all members. An alarm ends with its cause.
void serve_alarm(Exchange& exchange, const AlarmRequest& request);
// Succeeds at once, because the store returns its space without being asked.
void serve_defragment(Exchange& exchange, const Empty& request);
// Only the leader serves this call.
void serve_move_leader(Exchange& exchange, const MoveLeaderRequest& request);
void serve_version(Exchange& exchange, const Empty& request);

}  // namespace raftbus::etcd
