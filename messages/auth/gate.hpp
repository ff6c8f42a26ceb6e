// SPDX-License-Identifier: MPL-2.0
// gate: the permissions that a request needs: the role from the table of operations, and its keys.
//
// It takes the request as parsed, the very value that is carried out, so nothing can read it
// differently afterwards. Pure. Must not know: who asks, which keys exist.
#pragma once

#include "messages/auth/roles.hpp"
#include "messages/protocol/codec.hpp"

namespace raftbus::auth {

// Tells `needs` what the operation needs.
Certainty gate(const client::Operation& operation, Needs& needs);
// Adds the permissions that one condition of a transaction requires to `needs`.
void add_needs(const client::TxnCondition& condition, Needs& needs);

}  // namespace raftbus::auth
