// SPDX-License-Identifier: MPL-2.0
// body: the bytes of requests and replies (docs/reference/protocol.md).
//
// Owns: how a failure is read. Must not know: sockets, retries, what an op means.
#pragma once

#include "base/types.hpp"
#include "messages/protocol/request_encoding.hpp"
#include "messages/protocol/value_view.hpp"
#include "raftbus/outcome.hpp"

namespace raftbus::v1::detail {

using Body = NativeRequest;
using Reply = ValueView;

// Rounded up, and at least 1.
std::uint64_t to_ms(Duration time);

Failure read_failure(const Reply& reply);
// After such a failure another node, or a later attempt, may succeed.
bool is_passing(const Failure& failure);
Failure closed_failure();
// Returns a code such as NO_LEADER.
std::string error_name(const Failure& failure);

}  // namespace raftbus::v1::detail
