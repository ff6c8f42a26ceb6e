// SPDX-License-Identifier: MPL-2.0
#include "node/sd_notify.hpp"

#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include <cstddef>
#include <cstdlib>
#include <cstring>
#include <string>

namespace raftbus::node {

void sd_notify(std::string_view state) {
    const char* path = std::getenv("NOTIFY_SOCKET");
    sockaddr_un address{};
    if (path == nullptr || *path == '\0' || std::strlen(path) >= sizeof address.sun_path) return;
    address.sun_family = AF_UNIX;
    std::strcpy(address.sun_path, path);
    const std::size_t length = offsetof(sockaddr_un, sun_path) + std::strlen(path);
    if (address.sun_path[0] == '@') address.sun_path[0] = '\0';  // an abstract address
    const int socket_fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    if (socket_fd < 0) return;
    (void)sendto(socket_fd, state.data(), state.size(), MSG_NOSIGNAL,
                 reinterpret_cast<const sockaddr*>(&address), static_cast<socklen_t>(length));
    close(socket_fd);
}

void extend_start_timeout(std::string_view status) {
    sd_notify("EXTEND_TIMEOUT_USEC=300000000\nSTATUS=" + std::string(status));
}

}  // namespace raftbus::node
