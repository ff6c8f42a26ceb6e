// SPDX-License-Identifier: MPL-2.0
// transactions: the method Txn. A Txn that may write is one native TXN, unless it is a guarded
// update of one key.
//
// No command may read the past, so a Range with a revision is read before the TXN is sent. Any
// other Range is a SCAN. If it has filters or another order than that of the keys, the SCAN reads
// the whole range, and the limit applies afterwards.
#pragma once

#include "etcd/translator/exchange.hpp"

namespace raftbus::etcd {

using OnTxn = std::function<void(const TxnResponse& response)>;
// One way to execute a valid Txn.
using RunTxn = void (*)(Exchange& exchange, TxnRequest txn, OnTxn then);

// Passes the response to `then`, or finishes the exchange with an error.
void run_txn(Exchange& exchange, TxnRequest txn, OnTxn then);
void serve_txn(Exchange& exchange, TxnRequest txn);

}  // namespace raftbus::etcd
