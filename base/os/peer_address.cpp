// SPDX-License-Identifier: MPL-2.0
#include "base/os/peer_address.hpp"

#include <netdb.h>
#include <netinet/in.h>
#include <sys/socket.h>

#include <array>
#include <cstdint>

namespace raftbus {
namespace {

std::string peer_process(int socket) {
    ucred peer{};
    socklen_t size = sizeof peer;
    if (::getsockopt(socket, SOL_SOCKET, SO_PEERCRED, &peer, &size) != 0) return {};
    return "pid:" + std::to_string(peer.pid);
}

// The C library's functions format each number with printf, which costs several times as much.
std::string ipv4_text(const sockaddr_in& address) {
    const std::uint32_t host = ntohl(address.sin_addr.s_addr);
    std::string text;
    for (int shift = 24; shift >= 0; shift -= 8)
        (text += std::to_string(host >> shift & 0xff)) += shift > 0 ? '.' : ':';
    return text + std::to_string(ntohs(address.sin_port));
}

}  // namespace

std::string peer_address(int socket) {
    sockaddr_storage storage{};
    auto* const address = reinterpret_cast<sockaddr*>(&storage);
    socklen_t size = sizeof storage;
    if (::getpeername(socket, address, &size) != 0) return {};
    if (storage.ss_family == AF_UNIX) return peer_process(socket);
    if (storage.ss_family == AF_INET)
        return ipv4_text(reinterpret_cast<const sockaddr_in&>(storage));
    std::array<char, 64> host{};
    std::array<char, 8> port{};
    if (::getnameinfo(address, size, host.data(), host.size(), port.data(), port.size(),
                      NI_NUMERICHOST | NI_NUMERICSERV) != 0)
        return {};
    std::string text = host.data();
    constexpr std::string_view kMappedIpv4 = "::ffff:";
    if (text.starts_with(kMappedIpv4) && text.contains('.')) text.erase(0, kMappedIpv4.size());
    if (text.contains(':')) text = "[" + text + "]";
    return text + ":" + port.data();
}

}  // namespace raftbus
