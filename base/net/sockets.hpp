// SPDX-License-Identifier: MPL-2.0
// sockets: creates and tunes non-blocking sockets. The caller owns each returned descriptor, and an
// error gives only the reason.
#pragma once

#include <chrono>
#include <string>

#include "base/endpoint.hpp"

namespace raftbus::net {

// A TCP address, or a Unix socket.
struct SocketAddress {
    Endpoint tcp;
    std::string path = {};  // If it is set, `tcp` does not count.
};

// Disables Nagle's algorithm, and lets the kernel end a TCP connection after three unanswered
// probes.
void tune_connection(int socket, std::chrono::seconds idle, std::chrono::seconds between_probes);
// While a TCP socket is corked, it sends only full segments.
void set_corked(int socket, bool corked);

// Begins to connect to a numeric address. The socket becomes writable when the attempt has ended.
Result<int> connect_tcp(const Endpoint& address);
// Returns why that attempt has failed, or the empty string.
std::string connect_error(int socket);

Result<int> connect_unix(const std::string& path);
// Calls connect_tcp() or connect_unix().
Result<int> connect_to(const SocketAddress& address);
// The file must not exist.
Result<int> listen_unix(const std::string& path);
// Removes the socket that an earlier process has left at the path. Fails if another kind of file
// is there, or if a process still listens.
Status remove_stale_socket(const std::string& path);

}  // namespace raftbus::net
