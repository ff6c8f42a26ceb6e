// SPDX-License-Identifier: MPL-2.0
// locks: the services Lock and Election, which run the recipe of etcd's Go client on the server.
//
// Each contender creates the key NAME/LEASE, with the lease in hexadecimal. The key with the lowest
// create revision holds the lock, and every other contender waits for the key before its own.
#pragma once

#include "etcd/translator/exchange.hpp"

namespace raftbus::etcd {

void serve_lock(Exchange& exchange, const LockRequest& lock);
void serve_unlock(Exchange& exchange, const UnlockRequest& unlock);

void serve_campaign(Exchange& exchange, const CampaignRequest& campaign);
void serve_proclaim(Exchange& exchange, const ProclaimRequest& proclaim);
void serve_resign(Exchange& exchange, const ResignRequest& resign);
void serve_leader(Exchange& exchange, const LeaderRequest& request);
void serve_observe(Exchange& exchange, const LeaderRequest& request);

}  // namespace raftbus::etcd
