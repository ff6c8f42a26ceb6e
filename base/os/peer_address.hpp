// SPDX-License-Identifier: MPL-2.0
// peer_address: who is at the other end of a connected socket.
#pragma once

#include <string>

namespace raftbus {

// Returns "10.0.0.7:51324", "[::1]:51324", or "pid:812" for a Unix socket. The result is empty if
// the socket is not connected.
std::string peer_address(int socket);

}  // namespace raftbus
