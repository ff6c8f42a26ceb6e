// SPDX-License-Identifier: MPL-2.0
#include "base/net/sockets.hpp"

#include <netdb.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include <cstring>
#include <memory>

namespace raftbus::net {
namespace {

void set_option(int socket, int level, int name, int value) {
    ::setsockopt(socket, level, name, &value, sizeof value);
}

// Creates a socket, and keeps it if `prepare` returns true. Otherwise errno has the reason.
template <class Prepare>
Result<int> prepared_socket(int family, Prepare prepare) {
    const int socket = ::socket(family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (socket >= 0 && prepare(socket)) return socket;
    Error error{std::strerror(errno)};
    if (socket >= 0) ::close(socket);
    return error;
}

template <class Prepare>
Result<int> unix_socket(const std::string& path, Prepare prepare) {
    sockaddr_un address{.sun_family = AF_UNIX};
    if (path.size() >= sizeof address.sun_path) return Error{std::strerror(ENAMETOOLONG)};
    path.copy(address.sun_path, path.size());
    return prepared_socket(AF_UNIX, [&](int socket) {
        return prepare(socket, reinterpret_cast<const sockaddr*>(&address));
    });
}

}  // namespace

void tune_connection(int socket, std::chrono::seconds idle, std::chrono::seconds between_probes) {
    constexpr int kProbes = 3;
    set_option(socket, IPPROTO_TCP, TCP_NODELAY, 1);
    set_option(socket, SOL_SOCKET, SO_KEEPALIVE, 1);
    set_option(socket, IPPROTO_TCP, TCP_KEEPIDLE, static_cast<int>(idle.count()));
    set_option(socket, IPPROTO_TCP, TCP_KEEPINTVL, static_cast<int>(between_probes.count()));
    set_option(socket, IPPROTO_TCP, TCP_KEEPCNT, kProbes);
}

void set_corked(int socket, bool corked) {
    set_option(socket, IPPROTO_TCP, TCP_CORK, corked ? 1 : 0);
}

Result<int> connect_tcp(const Endpoint& address) {
    std::string host = address.host;
    if (host.starts_with('[')) host = host.substr(1, host.size() - 2);
    const addrinfo wanted{.ai_flags = AI_NUMERICHOST | AI_NUMERICSERV, .ai_socktype = SOCK_STREAM};
    addrinfo* found = nullptr;
    if (const int error =
            ::getaddrinfo(host.c_str(), std::to_string(address.port).c_str(), &wanted, &found))
        return Error{::gai_strerror(error)};
    const std::unique_ptr<addrinfo, void (*)(addrinfo*)> owned(found, ::freeaddrinfo);
    return prepared_socket(found->ai_family, [&](int socket) {
        return ::connect(socket, found->ai_addr, found->ai_addrlen) == 0 || errno == EINPROGRESS;
    });
}

std::string connect_error(int socket) {
    int error = 0;
    socklen_t size = sizeof error;
    ::getsockopt(socket, SOL_SOCKET, SO_ERROR, &error, &size);
    if (error == ECONNREFUSED) return "connection refused";
    return error == 0 ? "" : std::strerror(error);
}

Result<int> connect_unix(const std::string& path) {
    return unix_socket(path, [](int socket, const sockaddr* address) {
        return ::connect(socket, address, sizeof(sockaddr_un)) == 0;
    });
}

Result<int> connect_to(const SocketAddress& address) {
    return address.path.empty() ? connect_tcp(address.tcp) : connect_unix(address.path);
}

Result<int> listen_unix(const std::string& path) {
    return unix_socket(path, [](int socket, const sockaddr* address) {
        return ::bind(socket, address, sizeof(sockaddr_un)) == 0 &&
               ::listen(socket, SOMAXCONN) == 0;
    });
}

Status remove_stale_socket(const std::string& path) {
    struct stat about{};
    if (::lstat(path.c_str(), &about) != 0) return Done{};
    if (!S_ISSOCK(about.st_mode)) return Error{"a file that is not a socket has this name"};
    bool is_stale = false;
    const Result<int> probe = unix_socket(path, [&](int socket, const sockaddr* address) {
        is_stale = ::connect(socket, address, sizeof(sockaddr_un)) != 0 && errno == ECONNREFUSED;
        return true;
    });
    if (!probe) return probe.error();
    ::close(*probe);
    if (!is_stale) return Error{"another process or user has this socket"};
    if (::unlink(path.c_str()) != 0) return Error{std::strerror(errno)};
    return Done{};
}

}  // namespace raftbus::net
