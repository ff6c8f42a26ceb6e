// SPDX-License-Identifier: MPL-2.0
// txn: a client's TXN: lists of maps inside the request's map.
//
// Owns: the walk over the three lists, what a condition says, and the limit on their number. Must
// not know: which fields an op has: the caller reads those.
#pragma once

#include <functional>
#include <string_view>

#include "messages/protocol/codec.hpp"
#include "messages/protocol/fields.hpp"

namespace raftbus::client {

// The last key and a zero byte make the start of the next page. That key may have been written
// under a higher limit, so the bounds of a range do not depend on the limit in force.
inline constexpr std::uint64_t kBoundBytesMax = find_tunable("key-bytes-max")->most + 1;

// Fails the request unless the cluster counts the versions of keys.
void require_key_versions(Fields& fields, const Limits& limits);

// Reads one step from its map and the fields found in it; their failure() says what is wrong.
using ReadTxnStep = std::function<std::optional<TxnStep>(std::string_view map, Fields& fields)>;

// `fields` are those of the request. What is wrong becomes their failure, with its place:
// "then[2]: field 'key' must not be empty". The result points into the request's body.
TxnParts decode_txn(Fields& fields, const Limits& limits, const ReadTxnStep& read_step);

}  // namespace raftbus::client
