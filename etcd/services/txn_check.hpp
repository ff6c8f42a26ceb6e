// SPDX-License-Identifier: MPL-2.0
// txn_check: the rules by which a Txn is refused before any part of it runs.
#pragma once

#include "etcd/api/messages.hpp"
#include "etcd/api/rpc_status.hpp"

namespace raftbus::etcd {

// Returns the reason for a refusal, or nullopt. Both branches count, whichever will be taken.
std::optional<RpcStatus> fault_in(const TxnRequest& txn, std::size_t ops_max);

// Returns the number of parts that a native TXN needs if all three lists have `ops_max` items.
std::uint64_t txn_parts_for(std::size_t ops_max);

}  // namespace raftbus::etcd
