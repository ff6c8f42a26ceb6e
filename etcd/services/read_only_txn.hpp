// SPDX-License-Identifier: MPL-2.0
// read_only_txn: serves a Txn without writes by reads at one revision, so that it takes no entry of
// the log. Its first read is linearizable, unless the Txn has Ranges and all are serializable.
#pragma once

#include "etcd/services/transactions.hpp"

namespace raftbus::etcd {

// Returns true if no branch writes, at any depth.
bool is_read_only(const TxnRequest& txn);

// Passes the response to `then`, or finishes the exchange with an error. `otherwise` gets the Txn
// back if it names no key, and so has no read that tells the revision. It also does if the revision
// of the first read is lost before the last one, as it may be without a history.
void read_txn(Exchange& exchange, TxnRequest txn, OnTxn then, RunTxn otherwise);

}  // namespace raftbus::etcd
