// SPDX-License-Identifier: MPL-2.0
// leases: the methods of the service Lease. etcd counts a lease's time in seconds.
#pragma once

#include "etcd/translator/exchange.hpp"

namespace raftbus::etcd {

void serve_grant(Exchange& exchange, const LeaseGrantRequest& grant);
void serve_revoke(Exchange& exchange, const LeaseId& lease);
void serve_time_to_live(Exchange& exchange, const LeaseTimeToLiveRequest& request);
void serve_leases(Exchange& exchange, const Empty& request);

}  // namespace raftbus::etcd
