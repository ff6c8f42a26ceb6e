// SPDX-License-Identifier: MPL-2.0
// monitor: the events of a client's socket, such as a handshake that has failed.
#pragma once

#include <zmq.hpp>

namespace raftbus {

// Has `reports`, a PAIR, receive these events of the socket. Throws zmq::error_t.
void monitor_socket(zmq::socket_t& socket, int events, zmq::socket_t& reports);

}  // namespace raftbus
