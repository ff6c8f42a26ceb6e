// SPDX-License-Identifier: MPL-2.0
// route: the frames of a client's envelope, packed into one piece of bytes and back.
//
// Form: for each frame its length (4 bytes, big-endian), then its bytes. The first is ZeroMQ's
// routing id of the connection, the last is the empty delimiter.
#pragma once

#include <optional>
#include <span>
#include <string>
#include <string_view>

namespace raftbus {

// Limit for one message of a client, the routing id of its connection included.
inline constexpr std::size_t kClientFramesMax = 32;
// Limit for a packed route, which is kept as long as its request or watch, and sent with each
// reply.
inline constexpr std::size_t kRouteBytesMax = 16 << 10;

void append_frame(std::string& route, std::string_view frame);
// Takes the first frame off `route`, into which it points; nullopt if `route` is not packed frames.
std::optional<std::string_view> take_frame(std::string_view& route);

// The part of a packed route that names the connection: its first frame, which no client can choose
// for each message anew. If `route` is not a packed route, all of it.
std::string_view client_of(std::string_view route);

}  // namespace raftbus
