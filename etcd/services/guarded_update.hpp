// SPDX-License-Identifier: MPL-2.0
// guarded_update: the Txn with which Kubernetes creates and updates objects. It puts a key if that
// key has a given revision, and may otherwise read the key.
//
// Such a Txn is one conditional SET, which every node executes at a fraction of the cost of a TXN.
// A SET whose condition is false has no effect, so the Txn can take effect later: the node reads
// the key from its own state, and the Txn fails at the revision of that read.
#pragma once

#include "etcd/services/transactions.hpp"

namespace raftbus::etcd {

// Returns true if the valid Txn has that form, and the cluster checks its permissions as etcd does.
bool is_guarded_update(const TxnRequest& txn);

// Passes the response to `then`, or finishes the exchange with an error. If the read finds that the
// comparison holds after all, the function passes the Txn to `otherwise`. The Txn has then had no
// effect.
void run_guarded_update(Exchange& exchange, TxnRequest txn, OnTxn then, RunTxn otherwise);

}  // namespace raftbus::etcd
