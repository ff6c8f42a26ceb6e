// SPDX-License-Identifier: MPL-2.0
// transactions: the method Txn, as one native TXN.
//
// No command may read the past, so a Range with a revision is read before the TXN is sent. Any
// other Range is a SCAN of the whole range, to which the filters, the order and the limit apply
// afterwards.
#pragma once

#include "etcd/translator/exchange.hpp"

namespace raftbus::etcd {

using OnTxn = std::function<void(const TxnResponse& response)>;

// Passes the response to `then`, or finishes the exchange with an error.
void run_txn(Exchange& exchange, TxnRequest txn, OnTxn then);
void serve_txn(Exchange& exchange, TxnRequest txn);

}  // namespace raftbus::etcd
