// SPDX-License-Identifier: MPL-2.0
// value_codec: the client's side of the protocol: a Value to msgpack, and replies from it.
//
// Owns: that encoding, for the client, the load and the simulated clients alike. It shares no code
// with the node's side (codec, replies), so that each is a check of the other. Must not know: which
// fields a request has.
#pragma once

#include <string>
#include <string_view>

#include "base/result.hpp"
#include "base/value.hpp"

namespace raftbus {

// Text becomes `str`, a Blob `bin`. The fields of a map keep their order.
std::string pack(const Value& value);

// The reverse of pack(). Accepts any bytes: depth and sizes are limited by what the input can hold.
Result<Value> unpack(std::string_view bytes);

}  // namespace raftbus
