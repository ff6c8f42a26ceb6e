// SPDX-License-Identifier: MPL-2.0
// bus_advice: the flags and commands of etcd that the bus names in its messages for a member.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "bus/peers/endpoint.hpp"
#include "bus/peers/peer_advice.hpp"

namespace raftbus::etcd::member {

// The socket of a URL keeps the mode that the umask gives it.
constexpr PortRole url_role(std::string_view purpose, std::string_view flag) {
    return {.purpose = purpose,
            .option = flag,
            .scheme = "http",
            .suggests_own_option = true,
            .socket_mode = std::nullopt};
}
inline constexpr PortRole kPeerUrlsRole = url_role("peers", "--listen-peer-urls");
inline constexpr PortRole kClientUrlsRole = url_role("etcd clients", "--listen-client-urls");

std::string advice_after_refusal(RefusalCause cause);

inline constexpr PeerAdvice kPeerAdvice{
    .member_list = "etcdctl member list",
    .not_a_peer =
        "it does not respond as a raftbus peer: etcd or another program uses its peer URL, or only "
        "one of the two members uses https",
    .other_cluster = "; the log of that member has the cause and the next step",
    .after_refusal = advice_after_refusal};

}  // namespace raftbus::etcd::member
