// SPDX-License-Identifier: MPL-2.0
// descriptors: identifies and reads the sockets that libzmq has opened.
#pragma once

#include <sys/types.h>

#include <cstdint>
#include <string>

namespace raftbus {

// Both members are empty if the socket is closed.
struct SocketName {
    std::string host;  // A numeric address; empty for a Unix socket.
    std::string port;  // The port number, or the path of a Unix socket.
};

SocketName local_name(int fd);
SocketName remote_name(int fd);

// Returns the kernel's id of the socket, which is never reused, or 0 if `fd` is not a socket.
std::uint64_t cookie_of(int fd);

// Makes the system call behind recv(2) directly. ThreadSanitizer cannot see how libzmq hands the
// received bytes to another thread, so it must not see this write either.
ssize_t receive_bytes(int fd, void* buffer, std::size_t size, int flags);

}  // namespace raftbus
