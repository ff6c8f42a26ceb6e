// SPDX-License-Identifier: MPL-2.0
#include "base/net/listener.hpp"

#include <netdb.h>
#include <unistd.h>

#include <cstring>
#include <memory>
#include <set>

namespace raftbus::net {
namespace {

// The port has the same place in the addresses of both families.
in_port_t& port_of(sockaddr& address) {
    static_assert(offsetof(sockaddr_in, sin_port) == offsetof(sockaddr_in6, sin6_port));
    return reinterpret_cast<sockaddr_in&>(address).sin_port;
}

// Returns -1 and sets errno if it fails. Replaces port 0 in `address` by the port that was bound.
int listening_socket(addrinfo& address) {
    const int socket = ::socket(address.ai_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (socket < 0) return -1;
    const int on = 1, off = 0;
    ::setsockopt(socket, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
    if (address.ai_family == AF_INET6)
        ::setsockopt(socket, IPPROTO_IPV6, IPV6_V6ONLY, &off, sizeof off);
    if (::bind(socket, address.ai_addr, address.ai_addrlen) == 0 &&
        ::listen(socket, SOMAXCONN) == 0 &&
        ::getsockname(socket, address.ai_addr, &address.ai_addrlen) == 0)
        return socket;
    const int error = errno;
    ::close(socket);
    errno = error;
    return -1;
}

}  // namespace

Listener::~Listener() {
    for (const int socket : sockets_) ::close(socket);
    if (!path_.empty()) ::unlink(path_.c_str());
}

Status Listener::listen(const SocketAddress& address) {
    if (address.path.empty()) return listen_tcp(address.tcp);
    if (Status removed = remove_stale_socket(address.path); !removed) return removed;
    const Result<int> socket = listen_unix(address.path);
    if (!socket) return socket.error();
    sockets_.push_back(*socket);
    path_ = address.path;
    return Done{};
}

Status Listener::listen_tcp(const Endpoint& address) {
    std::string host = address.host == "*" ? "0.0.0.0" : address.host;
    if (host.starts_with('[')) host = host.substr(1, host.size() - 2);
    const addrinfo wanted{.ai_socktype = SOCK_STREAM};
    addrinfo* found = nullptr;
    if (const int error = ::getaddrinfo(host.c_str(), nullptr, &wanted, &found))
        return Error{::gai_strerror(error)};
    const std::unique_ptr<addrinfo, void (*)(addrinfo*)> owned(found, ::freeaddrinfo);
    port_ = address.port;
    std::set<std::string> seen;  // A hosts file may list an address twice.
    int error = 0;
    for (addrinfo* next = found; next != nullptr; next = next->ai_next) {
        if (!seen.emplace(reinterpret_cast<const char*>(next->ai_addr), next->ai_addrlen).second)
            continue;
        port_of(*next->ai_addr) = htons(port_);
        if (const int socket = listening_socket(*next); socket >= 0) {
            sockets_.push_back(socket);
            port_ = ntohs(port_of(*next->ai_addr));
        } else if (error = errno; error != EADDRNOTAVAIL && error != EAFNOSUPPORT) {
            return Error{std::strerror(error)};
        }
    }
    if (sockets_.empty()) return Error{std::strerror(error)};
    return Done{};
}

}  // namespace raftbus::net
