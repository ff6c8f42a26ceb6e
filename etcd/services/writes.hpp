// SPDX-License-Identifier: MPL-2.0
// writes: the methods Put, DeleteRange and Compact, and the native steps that a Txn shares with
// them.
#pragma once

#include <span>

#include "etcd/translator/exchange.hpp"

namespace raftbus::etcd {

// These two functions return why etcd would refuse the request, or nullopt.
std::optional<RpcStatus> fault_in(const PutRequest& put);
std::optional<RpcStatus> fault_in(const DeleteRangeRequest& erase);

// The results point into `put`. A step inherits `with_version` from its transaction.
client::Set step_of(const PutRequest& put);
client::Set request_of(const PutRequest& put);
// The previous keys of a range need a SCAN in front of the DELETE.
void append_steps(ListWriter steps, const DeleteRangeRequest& erase);

// Takes the results of those steps from the front of `results`. The response has no header yet.
DeleteRangeResponse take_response(std::span<const ValueView>& results,
                                  const DeleteRangeRequest& erase);

void serve_put(Exchange& exchange, const PutRequest& put);
void serve_delete_range(Exchange& exchange, const DeleteRangeRequest& erase);
void serve_compact(Exchange& exchange, const CompactionRequest& compaction);

}  // namespace raftbus::etcd
