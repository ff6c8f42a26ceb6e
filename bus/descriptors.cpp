// SPDX-License-Identifier: MPL-2.0
#include "bus/descriptors.hpp"

#include <netdb.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <sys/un.h>
#include <unistd.h>

#include <array>

namespace raftbus {
namespace {

SocketName name_by(int (*ask)(int, sockaddr*, socklen_t*), int fd) {
    sockaddr_storage storage{};
    auto* const address = reinterpret_cast<sockaddr*>(&storage);
    socklen_t size = sizeof storage;
    if (ask(fd, address, &size) != 0) return {};
    if (storage.ss_family == AF_UNIX) {
        const char* path = reinterpret_cast<const sockaddr_un*>(address)->sun_path;
        // ZeroMQ writes the leading zero byte of an abstract name as '@'.
        return {{}, path[0] == 0 && path[1] != 0 ? "@" + std::string(path + 1) : path};
    }
    std::array<char, NI_MAXHOST> host{};
    std::array<char, NI_MAXSERV> port{};
    ::getnameinfo(address, size, host.data(), host.size(), port.data(), port.size(),
                  NI_NUMERICHOST | NI_NUMERICSERV);
    return {host.data(), port.data()};
}

}  // namespace

SocketName local_name(int fd) {
    return name_by(::getsockname, fd);
}
SocketName remote_name(int fd) {
    return name_by(::getpeername, fd);
}

std::uint64_t cookie_of(int fd) {
    std::uint64_t cookie = 0;
    socklen_t size = sizeof cookie;
    ::getsockopt(fd, SOL_SOCKET, SO_COOKIE, &cookie, &size);
    return cookie;
}

ssize_t receive_bytes(int fd, void* buffer, std::size_t size, int flags) {
    return ::syscall(SYS_recvfrom, fd, buffer, size, flags, nullptr, nullptr);
}

}  // namespace raftbus
