// SPDX-License-Identifier: MPL-2.0
// tcp_probe: asks the kernel whether an address can be bound or reached, with sockets that are
// closed at once. Hosts are written as in endpoints: "10.0.0.4", "[::1]".
#pragma once

#include <cstdint>
#include <string>

namespace raftbus {

// Returns the errno with which a listener would fail to bind the numeric host, or 0. With port 0,
// the result shows whether this machine has the address.
int bind_error(const std::string& host, std::uint16_t port);

// Returns the value of ZMQ_IPV6 for a socket that connects to the endpoint. libzmq tries only one
// address family of a host name, so this function selects a family in which the port is open. It
// may block for a few seconds if the host is a name.
bool connects_over_ipv6(const std::string& endpoint);

}  // namespace raftbus
