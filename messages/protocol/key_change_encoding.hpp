// SPDX-License-Identifier: MPL-2.0
// key_change_encoding: turns a change of the keyring into a CHANGE-KEY request.
//
// It is separate from request_encoding, because libraftbus does not contain the keyring.
#pragma once

#include "messages/auth/keyring.hpp"
#include "messages/protocol/native_request.hpp"

namespace raftbus::auth {

// The action must be one that clients may send, and not `account`.
void encode_into(FieldWriter out, const KeyChange& change);
void encode_into(FieldWriter out, const AccountChange& change);

}  // namespace raftbus::auth
