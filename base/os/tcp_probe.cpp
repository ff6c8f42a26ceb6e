// SPDX-License-Identifier: MPL-2.0
#include "base/os/tcp_probe.hpp"

#include <netdb.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>

#include "base/endpoint.hpp"
#include "base/os/resolver.hpp"

namespace raftbus {
namespace {

// Calls bind(2) or connect(2) on a new socket. Returns the errno, or 0.
int probe_with(int (*call)(int, const sockaddr*, socklen_t), std::string host, std::uint16_t port) {
    constexpr timeval kConnectTimeout{0, 500'000};
    constexpr int kOn = 1;
    if (host.starts_with('[')) host = host.substr(1, host.size() - 2);
    const addrinfo hints{.ai_flags = AI_NUMERICHOST, .ai_socktype = SOCK_STREAM};
    addrinfo* found = nullptr;
    if (::getaddrinfo(host.c_str(), std::to_string(port).c_str(), &hints, &found) != 0)
        return EADDRNOTAVAIL;
    const int fd = ::socket(found->ai_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
    int error = fd < 0 ? errno : 0;
    if (fd >= 0) {
        ::setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &kOn, sizeof kOn);
        ::setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &kConnectTimeout, sizeof kConnectTimeout);
        if (call(fd, found->ai_addr, found->ai_addrlen) != 0) error = errno;
        ::close(fd);
    }
    ::freeaddrinfo(found);
    return error;
}

}  // namespace

int bind_error(const std::string& host, std::uint16_t port) {
    return probe_with(::bind, host, port);
}

bool connects_over_ipv6(const std::string& endpoint) {
    constexpr Duration kLookupTimeout = std::chrono::seconds(1);
    const auto parsed = parse_endpoint(endpoint);
    if (!parsed) return false;
    if (parsed->kind != HostKind::name) return parsed->kind == HostKind::ipv6;
    const auto addresses = resolve_within(parsed->host, kLookupTimeout).addresses;
    const auto is_ipv6 = [](const std::string& address) { return address.starts_with('['); };
    const auto ipv4 = std::ranges::find_if_not(addresses, is_ipv6);
    const auto ipv6 = std::ranges::find_if(addresses, is_ipv6);
    // This includes an unknown name: with ZMQ_IPV6, libzmq also reaches a name that has only IPv4.
    if (ipv4 == addresses.end()) return true;
    if (ipv6 == addresses.end()) return false;
    return probe_with(::connect, *ipv4, parsed->port) != 0 &&
           probe_with(::connect, *ipv6, parsed->port) == 0;
}

}  // namespace raftbus
