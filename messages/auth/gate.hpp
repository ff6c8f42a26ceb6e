// SPDX-License-Identifier: MPL-2.0
// gate: what each request needs. An op without a line in gate.cpp does not compile.
//
// It takes the request as parsed, the very value that is carried out, so nothing can read it
// differently afterwards. Pure. Must not know: who asks, which keys exist.
#pragma once

#include "messages/auth/roles.hpp"
#include "messages/protocol/codec.hpp"

namespace raftbus::auth {

// How sure a node must be of its keyring before it lets a request pass.
enum class Certainty : std::uint8_t {
    none,       // it shows no data, and has to work when the cluster does not
    at_apply,   // it is checked again at its place in the log: writes and confirmed reads
    recent,     // a majority has confirmed the keyring within the last second
    confirmed,  // a majority has confirmed the keyring since the request arrived
};

// Tells `needs` what the operation needs. `limits` are those under which it was decoded.
Certainty gate(const client::Operation& operation, const client::Limits& limits, Needs& needs);
// The same for one condition of a transaction.
void add_needs(const client::TxnCondition& condition, Needs& needs);

}  // namespace raftbus::auth
