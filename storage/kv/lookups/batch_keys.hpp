// SPDX-License-Identifier: MPL-2.0
// batch_keys: predicts which single keys the commands of a batch will look up.
//
// The prediction covers conditions, deletions, both branches of transactions, and every written key
// that a quota or the history tracks. It leaves out the keys of ranges and leases. A wrong
// prediction costs time, but cannot change a result.
#pragma once

#include <absl/functional/function_ref.h>

#include <string_view>

#include "messages/raft/batch.hpp"
#include "storage/kv/metadata/parts.hpp"

namespace raftbus {

using UseKey = absl::FunctionRef<void(std::string_view)>;

// Calls `use` for each predicted key. A key may be repeated.
void each_key_looked_up(const Batch& batch, const KvParts& parts, UseKey use);

}  // namespace raftbus
